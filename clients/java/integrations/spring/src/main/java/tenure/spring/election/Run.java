package tenure.spring.election;

/**
 * One run of a scheduled task that is in progress.
 *
 * @param task the task or the name of its method, which describes the run in the log
 * @param thread the thread that the run occupies, or null for a reactive run
 * @param isAsync whether an executor runs it for {@code @Async}
 * @param startedAtNs the value of {@link System#nanoTime} at its start
 */
record Run(Object task, Thread thread, boolean isAsync, long startedAtNs) {
    Run(Object task, Thread thread, boolean isAsync) {
        this(task, thread, isAsync, System.nanoTime());
    }
}
