import java.io.InputStream;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.charset.StandardCharsets;
import java.util.Scanner;

/** Prints the response for each URL on standard input, using the HTTP client that the argument names. */
final class Poll {
    public static void main(String[] args) throws Exception {
        HttpClient client = args[0].equals("HttpClient") ? HttpClient.newHttpClient() : null;
        Scanner input = new Scanner(System.in, StandardCharsets.UTF_8);
        while (input.hasNextLine()) {
            URI uri = URI.create(input.nextLine());
            try (InputStream body = client == null
                    ? uri.toURL().openStream()
                    : client.send(HttpRequest.newBuilder(uri).build(), BodyHandlers.ofInputStream()).body()) {
                System.out.println(new String(body.readAllBytes(), StandardCharsets.UTF_8));
            }
        }
    }
}
