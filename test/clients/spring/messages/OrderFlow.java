import jakarta.jms.ConnectionFactory;
import java.util.function.Consumer;
import org.springframework.boot.jms.ConnectionFactoryUnwrapper;
import org.springframework.context.annotation.Bean;
import org.springframework.integration.dsl.IntegrationFlow;
import org.springframework.integration.jms.dsl.Jms;

/** The README's adapter in a role of Spring Integration. */
class OrderFlow {
    // [readme]
    @Bean
    IntegrationFlow flow(ConnectionFactory connections, Consumer<String> orders) {
        var adapter = Jms.messageDrivenChannelAdapter(ConnectionFactoryUnwrapper.unwrapCaching(connections))
                .destination("orders")
                .role("leader")
                .autoStartup(false)
                .shutdownContainerOnStop(false);
        return IntegrationFlow.from(adapter).handle(message -> orders.accept((String) message.getPayload())).get();
    }
    // [/readme]
}
