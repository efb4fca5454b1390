package tenure;

import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Where the sidecar listens. Only host and port count; an address that can never work is refused. */
record Address(String host, int port) {
    private static final String DEFAULT = "http://127.0.0.1:4040";
    private static final Pattern PLACE = Pattern.compile(
            "(http://)?([^\\s/:?#\\[\\]]+|\\[[\\da-f:.]+])(?::(\\d{1,9}))?(?:[/?#].*)?", Pattern.CASE_INSENSITIVE);

    /** A URL without a port means 80, as everywhere. */
    static Address of(String given) {
        String text = given == null || given.isBlank() ? DEFAULT : given.strip();
        Matcher place = PLACE.matcher(text);
        if (!place.matches()) throw refused(text, "is not a valid http address");
        String port = place.group(3) != null ? place.group(3) : place.group(1) == null ? "4040" : "80";
        int number = Integer.parseInt(port);
        if (number < 1 || number > 65_535) throw refused(text, "has no port from 1 to 65535");
        return new Address(place.group(2), number);
    }

    private static IllegalArgumentException refused(String given, String why) {
        return new IllegalArgumentException(
                "tenure: \"" + given + "\" " + why + "; expected an address such as " + DEFAULT);
    }

    @Override
    public String toString() {
        return "http://" + host + ":" + port;
    }
}
