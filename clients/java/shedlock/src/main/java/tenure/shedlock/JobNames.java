package tenure.shedlock;

import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;

/** Maps the names of ShedLock, which have no restrictions, to lock names. */
final class JobNames {
    private static final int MAX_NAME_BYTES = 128;
    private static final int PREFIX_LENGTH = 63;

    private JobNames() {}

    /** Returns a valid name unchanged, and replaces any other with a readable prefix and its SHA-256 hash. */
    static String toLockName(String name) {
        byte[] bytes = name.getBytes(StandardCharsets.UTF_8);
        if (bytes.length <= MAX_NAME_BYTES && name.codePoints().noneMatch(JobNames::isForbidden)) return name;
        String readable = name.replaceAll("[^ -~]", "_");
        return readable.substring(0, Math.min(readable.length(), PREFIX_LENGTH)) + "-" + sha256(bytes);
    }

    private static boolean isForbidden(int codePoint) {
        int type = Character.getType(codePoint);
        return type == Character.CONTROL || type == Character.SURROGATE;
    }

    private static String sha256(byte[] bytes) {
        try {
            return HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(bytes));
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every Java platform must provide SHA-256", e);
        }
    }
}
