import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import java.util.Map;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.SpringBootConfiguration;
import org.springframework.boot.actuate.info.InfoEndpoint;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.test.context.SpringBootTest;
import tenure.spring.election.Leadership;

/** An application's ordinary context test, with the election enabled and no sidecar. */
@SpringBootTest(properties = {"tenure.election.enabled=true", "management.endpoints.web.exposure.include=info"})
class NoSidecarTest {
    @SpringBootConfiguration
    @EnableAutoConfiguration
    static class App {}

    @Test
    void startsAsStandby(@Autowired Leadership leadership, @Autowired InfoEndpoint endpoint) {
        assertFalse(leadership.isLeader());
        assertEquals(Map.of("leaderId", "Unknown", "role", "leader", "isLeader", false),
                endpoint.info().get("leaderElection"));
    }
}
