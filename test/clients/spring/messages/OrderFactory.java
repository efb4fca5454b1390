import jakarta.jms.ConnectionFactory;
import org.springframework.boot.jms.ConnectionFactoryUnwrapper;
import org.springframework.context.annotation.Bean;
import org.springframework.jms.config.DefaultJmsListenerContainerFactory;

/** The README's listener, in an application that has its own container factory. */
class OrderFactory extends OrderListener {
    // [readme]
    @Bean
    DefaultJmsListenerContainerFactory jmsListenerContainerFactory(ConnectionFactory connections) {
        var factory = new DefaultJmsListenerContainerFactory();
        factory.setConnectionFactory(ConnectionFactoryUnwrapper.unwrapCaching(connections));
        factory.setSessionTransacted(true); // or a message that arrives during the stop can be lost
        factory.setReceiveTimeout(1_000L);
        factory.setAutoStartup(false);
        return factory;
    }
    // [/readme]
}
