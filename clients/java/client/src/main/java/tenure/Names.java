package tenure;

import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.security.SecureRandom;
import java.util.HexFormat;

/** Lock names and generated identifiers. */
final class Names {
    private static final int MAX_NAME_BYTES = 128;
    private static final int MAX_PROGRAM_LENGTH = 32;
    private static final SecureRandom RANDOM = new SecureRandom();
    private static final String PROCESS = programName() + "-" + ProcessHandle.current().pid();

    private Names() {}

    static void validate(String name) {
        for (int index = 0; index < name.length(); index = name.offsetByCodePoints(index, 1)) {
            int type = Character.getType(name.codePointAt(index));
            if (type == Character.CONTROL || type == Character.SURROGATE) {
                throw new IllegalArgumentException("tenure: invalid lock name: expected text without control "
                        + "characters or unpaired surrogates, but found one at index " + index);
            }
        }
        int bytes = name.getBytes(StandardCharsets.UTF_8).length;
        if (bytes < 1 || bytes > MAX_NAME_BYTES) {
            throw new IllegalArgumentException("tenure: invalid lock name " + Json.quote(name) + ": expected 1 to "
                    + MAX_NAME_BYTES + " bytes of UTF-8, but found " + bytes);
        }
    }

    /** Validates the set and the longest name of its members, which are {@code SET/0} to {@code SET/size-1}. */
    static void validateSet(String set, int size) {
        validate(set);
        validate(set + "/" + (size - 1));
    }

    static String describe(String name) {
        return name == null ? "the default lock" : "the lock " + Json.quote(name);
    }

    static String percentEncode(String name) {
        return URLEncoder.encode(name, StandardCharsets.UTF_8).replace("+", "%20");
    }

    /** Returns an ID that is unique in the pod and readable by operators, such as Worker-17-9f86d081884c7d65. */
    static String newClientId() {
        return PROCESS + "-" + randomHex();
    }

    static String randomHex() {
        return HexFormat.of().toHexDigits(RANDOM.nextLong());
    }

    private static String programName() {
        String command = System.getProperty("sun.java.command", "java").split(" ")[0];
        String program = command.replaceAll(command.endsWith(".jar") ? "^.*[/\\\\]|\\.jar$" : "^.*[./]", "");
        String name = program.replaceAll("[^A-Za-z0-9._-]+", "-");
        return name.substring(0, Math.min(name.length(), MAX_PROGRAM_LENGTH));
    }
}
