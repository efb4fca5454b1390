package bank;

import jakarta.persistence.Entity;
import jakarta.persistence.Id;
import jakarta.persistence.Table;
import java.io.PrintStream;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.Map;
import java.util.Scanner;
import javax.sql.DataSource;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;
import org.springframework.data.jpa.repository.JpaRepository;
import org.springframework.data.jpa.repository.Query;
import org.springframework.stereotype.Service;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionTemplate;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RestController;
import tenure.Fence;
import tenure.FenceException;
import tenure.Hold;
import tenure.TenureLock;
import tenure.spring.SpringFence;

/**
 * A Spring Boot application that deposits in requests to its own web server, in a bank named {@code boot}.
 * ../worker-process.ts describes the protocol.
 */
@SpringBootApplication
class BootWorker {
    private static final Scanner INPUT = new Scanner(System.in);
    private static final PrintStream OUTPUT = System.out;

    @Bean
    SpringFence fence(TransactionTemplate transactions, DataSource dataSource) {
        Duration idleTimeout = Duration.ofSeconds(Long.parseLong(System.getenv("IDLE_SECONDS")));
        return new SpringFence(new Fence("boot", idleTimeout), transactions, dataSource);
    }

    public static void main(String[] args) throws Exception {
        // Spring logs to the standard output, which the protocol needs.
        System.setOut(System.err);
        SpringApplication application = new SpringApplication(BootWorker.class);
        application.setDefaultProperties(Map.of(
                "server.address", "127.0.0.1",
                "server.port", "0",
                "spring.datasource.url",
                "jdbc:postgresql://127.0.0.1:${DATABASE_PORT}/postgres?user=postgres&sslmode=disable"));
        String port = application.run(args).getEnvironment().getProperty("local.server.port");
        HttpRequest request = HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + port + "/deposits"))
                .POST(HttpRequest.BodyPublishers.noBody())
                .build();
        HttpClient client = HttpClient.newHttpClient();
        while (true) {
            reach("idle");
            String failure = client.send(request, HttpResponse.BodyHandlers.ofString()).body();
            if (!failure.isEmpty()) OUTPUT.println(failure.replace('\n', ' '));
        }
    }

    static int reach(String point) {
        OUTPUT.println(point);
        if (!INPUT.hasNextLine()) Runtime.getRuntime().halt(0);
        return Integer.parseInt(INPUT.nextLine());
    }
}

@RestController
record Deposits(SpringFence fence, Ledger ledger) {
    /** Responds with the error, if there is one. */
    @PostMapping("/deposits")
    String depositTwice() {
        // Without the interrupt, only the fence can stop a former holder.
        try (Hold hold = new TenureLock("account").interruptOnLoss(false).acquire()) {
            for (int count = 0; count < 2; count++) {
                BootWorker.reach("locked");
                fence.transaction(hold, ledger::deposit);
                BootWorker.reach("committed");
            }
            return "";
        } catch (Exception e) {
            return (e instanceof FenceException ? "misused " : "failed ") + e;
        }
    }
}

@Service
class Ledger {
    private final Entries entries;

    Ledger(Entries entries) {
        this.entries = entries;
    }

    @Transactional
    public void deposit() {
        BootWorker.reach("begun");
        Entry entry = new Entry();
        entry.balance = entries.highestBalance() + 1;
        entry.id = BootWorker.reach("read");
        entries.save(entry);
        // The entry is flushed by the commit.
        BootWorker.reach("written");
    }
}

interface Entries extends JpaRepository<Entry, Integer> {
    @Query("SELECT coalesce(max(balance), 0) FROM Entry")
    int highestBalance();
}

@Entity
@Table(name = "boot")
class Entry {
    @Id int id;
    int balance;
}
