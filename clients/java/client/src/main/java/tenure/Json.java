package tenure;

import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** A parsed JSON object. A field that is missing or has another type reads as null, 0, false or empty. */
final class Json {
    private static final Json EMPTY = new Json(Map.of());
    private static final int MAX_DEPTH = 32;

    private final Map<String, Object> fields;

    private Json(Map<String, Object> fields) {
        this.fields = fields;
    }

    static Json parse(String text) throws IOException {
        try {
            if (new Parser(text).readValue(0) instanceof Json object) return object;
            throw new IOException("the response is not a JSON object");
        } catch (IllegalArgumentException | IndexOutOfBoundsException e) {
            throw new IOException("the response is not valid JSON", e);
        }
    }

    /** Quotes a string that contains no control characters, such as a valid lock name. */
    static String quote(String text) {
        return '"' + text.replace("\\", "\\\\").replace("\"", "\\\"") + '"';
    }

    boolean has(String name) {
        return fields.get(name) != null;
    }

    String string(String name) {
        return fields.get(name) instanceof String value ? value : null;
    }

    long integer(String name) {
        return fields.get(name) instanceof Number value ? value.longValue() : 0;
    }

    double number(String name) {
        return fields.get(name) instanceof Number value ? value.doubleValue() : 0;
    }

    boolean isTrue(String name) {
        return Boolean.TRUE.equals(fields.get(name));
    }

    Json object(String name) {
        return fields.get(name) instanceof Json value ? value : EMPTY;
    }

    private static final class Parser {
        private final String text;
        private int position;

        Parser(String text) {
            this.text = text;
        }

        Object readValue(int depth) {
            if (depth > MAX_DEPTH) throw new IllegalArgumentException("nested too deeply");
            if (accept('{')) return readObject(depth);
            if (accept('[')) return readArray(depth);
            if (accept('"')) return readString();
            return readLiteral();
        }

        private Json readObject(int depth) {
            Map<String, Object> fields = new HashMap<>();
            while (!accept('}')) {
                if (!fields.isEmpty()) expect(',');
                expect('"');
                String name = readString();
                expect(':');
                fields.put(name, readValue(depth + 1));
            }
            return new Json(fields);
        }

        private List<Object> readArray(int depth) {
            List<Object> values = new ArrayList<>();
            while (!accept(']')) {
                if (!values.isEmpty()) expect(',');
                values.add(readValue(depth + 1));
            }
            return values;
        }

        private String readString() {
            StringBuilder value = new StringBuilder();
            for (char next; (next = text.charAt(position++)) != '"'; ) value.append(next == '\\' ? readEscape() : next);
            return value.toString();
        }

        private char readEscape() {
            char kind = text.charAt(position++);
            if (kind != 'u') return "\"\\/\b\f\n\r\t".charAt("\"\\/bfnrt".indexOf(kind));
            position += 4;
            return (char) Integer.parseInt(text, position - 4, position, 16);
        }

        private Object readLiteral() {
            int start = position;
            while (",]} \t\r\n".indexOf(text.charAt(position)) < 0) position++;
            String literal = text.substring(start, position);
            if (literal.equals("null")) return null;
            if (literal.equals("true") || literal.equals("false")) return Boolean.valueOf(literal);
            // The sidecar's integers, including tokens, are below 2^53, so a double represents them exactly.
            return Double.valueOf(literal);
        }

        private boolean accept(char expected) {
            while (text.charAt(position) <= ' ') position++;
            if (text.charAt(position) != expected) return false;
            position++;
            return true;
        }

        private void expect(char expected) {
            if (!accept(expected)) throw new IllegalArgumentException("expected " + expected);
        }
    }
}
