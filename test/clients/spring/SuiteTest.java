import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.platform.engine.discovery.DiscoverySelectors.selectClass;
import static org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder.request;
import static org.mockito.Mockito.verifyNoInteractions;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.RepetitionInfo;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.platform.launcher.core.LauncherFactory;
import org.junit.platform.launcher.listeners.SummaryGeneratingListener;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.SpringBootConfiguration;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.test.context.ContextConfiguration;
import org.springframework.test.context.TestPropertySource;
import org.springframework.test.context.bean.override.mockito.MockitoBean;
import tenure.Hold;
import tenure.spring.election.ElectionAutoConfiguration;
import tenure.spring.election.Leadership;
import tenure.testing.FakeSidecar;

/** Runs an application's test classes one after another in this JVM, so that they share Spring's cached contexts. */
class SuiteTest {
    private static final Set<Hold> TERMS = ConcurrentHashMap.newKeySet();
    private static FakeSidecar sidecar;

    @SpringBootConfiguration
    @ImportAutoConfiguration(ElectionAutoConfiguration.class)
    static class App {}

    /** With {@code @SpringBootTest(classes)}, Spring Boot 4.2 starts a context for each level of inheritance. */
    @SpringBootTest(properties = "tenure.election.enabled=true")
    @ContextConfiguration(classes = App.class)
    abstract static class Base {
        @Autowired
        Leadership leadership;

        Hold awaitTerm() {
            Hold hold = await().atMost(Duration.ofSeconds(20)).until(leadership::hold, Optional::isPresent).get();
            assertThat(sidecar.held()).containsExactly(FakeSidecar.DEFAULT_LOCK);
            TERMS.add(hold);
            return hold;
        }
    }

    static class NoFake extends Base {
        @Test
        void isStandby() {
            assertThat(leadership.isLeader()).isFalse();
        }
    }

    static class Leads extends Base {
        @Test
        void leads() {
            awaitTerm();
        }
    }

    @TestPropertySource(properties = "context=other")
    static class LeadsInOtherContext extends Leads {}

    static class FakePerClass extends Leads {
        @BeforeAll
        static void install() {
            sidecar = FakeSidecar.install();
        }

        @AfterAll
        static void close() {
            sidecar.close();
        }
    }

    @TestPropertySource(properties = "context=other")
    static class FakePerClassInOtherContext extends FakePerClass {}

    static class FakePerMethod extends Leads {
        FakePerMethod() {
            sidecar = FakeSidecar.install();
        }

        @AfterEach
        void close() {
            sidecar.close();
        }
    }

    /** A test of named locks, which expects neither the default lock nor the leader's work. */
    static class FakeInSetup extends Base {
        @BeforeEach
        void install() {
            sidecar = FakeSidecar.install();
        }

        @Test
        void isStandby() {
            await().during(Duration.ofSeconds(1)).until(() -> sidecar.held().isEmpty());
        }
    }

    /** JUnit creates the instance before it calls the method with {@code @BeforeAll}. */
    @TestInstance(TestInstance.Lifecycle.PER_CLASS)
    static class OneInstance extends FakePerClass {
        @BeforeEach
        void leadsInSetup() {
            awaitTerm();
        }
    }

    static class WithNested extends Leads {
        @Nested
        class First {
            @Test
            void leads() {
                awaitTerm();
            }
        }

        @Nested
        class Second {
            @Test
            void leads() {
                awaitTerm();
            }
        }
    }

    /** Spring 7 injects the enclosing instance from the nested class's context, and Spring 6 from its own. */
    static class WithNestedContext extends Leads {
        @Nested
        @TestPropertySource(properties = "context=other")
        class First {
            @Test
            void leads() {
                awaitTerm();
            }
        }

        @Nested
        class Second {
            @Test
            void leads() {
                awaitTerm();
            }
        }
    }

    static class BesideOthers extends Base {
        @Test
        void keepsItsTerm() {
            Hold hold = awaitTerm();
            CompletableFuture.runAsync(() -> run(Leads.class, NeverWaits.class)).join();
            assertThat(hold.isLost()).isFalse();
        }
    }

    @TestPropertySource(properties = "context=other")
    static class NeverWaits extends NoFake {}

    @SpringBootTest(classes = App.class, properties = "tenure.election.enabled=true")
    static class Mocks {
        @MockitoBean
        Leadership leadership;

        /** Spring itself calls the mock while the context starts, and resets it after the first test. */
        @RepeatedTest(2)
        void seesNoCalls(RepetitionInfo repetition) {
            if (repetition.getCurrentRepetition() == 2) verifyNoInteractions(leadership);
        }
    }

    @AfterEach
    void cleanUp() {
        if (sidecar != null) sidecar.close();
        TERMS.clear();
    }

    @Test
    void passesInAnyOrderWithSeparateFakesOrNone() {
        List<Class<?>> classes = List.of(NoFake.class, FakePerClass.class, FakePerClassInOtherContext.class,
                FakePerMethod.class, OneInstance.class);
        for (Class<?> first : classes) {
            for (Class<?> second : classes) run(first, second);
        }
    }

    @Test
    void passesInAnyOrderWithOneFake() {
        sidecar = FakeSidecar.install();
        run(Leads.class, LeadsInOtherContext.class, LeadsInOtherContext.class, Leads.class, Leads.class);
    }

    @Test
    void keepsTheTermAcrossConsecutiveAndNestedClasses() {
        sidecar = FakeSidecar.install();
        run(Leads.class, WithNested.class, Leads.class);
        assertThat(TERMS).hasSize(1);
    }

    @Test
    void leadsInANestedClassWithItsOwnContext() {
        sidecar = FakeSidecar.install();
        run(WithNestedContext.class, Leads.class, WithNestedContext.class);
    }

    @Test
    void keepsTheTermWhileParallelClassesBeginAndEnd() {
        sidecar = FakeSidecar.install();
        run(BesideOthers.class);
    }

    @Test
    void ignoresAFakeThatIsInstalledDuringATest() {
        run(FakePerClass.class, FakeInSetup.class);
    }

    @Test
    void leavesAMockAlone() {
        run(Mocks.class);
    }

    private static void run(Class<?>... classes) {
        for (Class<?> testClass : classes) {
            var results = new SummaryGeneratingListener();
            LauncherFactory.create().execute(request().selectors(selectClass(testClass)).build(), results);
            for (var failure : results.getSummary().getFailures()) {
                throw new AssertionError(testClass + " failed in " + List.of(classes), failure.getException());
            }
            assertThat(results.getSummary().getTestsSucceededCount()).isPositive();
        }
    }
}
