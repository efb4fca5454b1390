import static jakarta.jms.Session.AUTO_ACKNOWLEDGE;

import java.util.Map;
import org.apache.activemq.ActiveMQConnectionFactory;
import org.apache.activemq.broker.BrokerService;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;
import org.springframework.kafka.test.EmbeddedKafkaKraftBroker;

/** Starts ActiveMQ or Kafka on loopback, prints the setting that selects it, and sends numbered messages. */
public class Broker {
    public static void main(String[] args) throws Exception {
        if (args[0].equals("kafka")) serveKafka();
        else serveJms();
    }

    private static void serveJms() throws Exception {
        var broker = new BrokerService();
        broker.setPersistent(false);
        broker.setUseJmx(false);
        var connector = broker.addConnector("tcp://127.0.0.1:0");
        broker.start();
        String url = "tcp://127.0.0.1:" + connector.getServer().getSocketAddress().getPort();

        var session = new ActiveMQConnectionFactory(url).createConnection().createSession(false, AUTO_ACKNOWLEDGE);
        var producer = session.createProducer(session.createQueue("orders"));
        serve("--spring.activemq.broker-url=" + url, text -> producer.send(session.createTextMessage(text)));
    }

    private static void serveKafka() throws Exception {
        var broker = new EmbeddedKafkaKraftBroker(1, 1, "orders");
        broker.brokerProperties(Map.of("group.initial.rebalance.delay.ms", "0"));
        broker.afterPropertiesSet();

        Map<String, Object> settings = Map.of("bootstrap.servers", broker.getBrokersAsString());
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            serve("--spring.kafka.bootstrap-servers=" + broker.getBrokersAsString(),
                    text -> producer.send(new ProducerRecord<>("orders", text)));
        }
    }

    private interface Sender {
        void send(String text) throws Exception;
    }

    private static void serve(String setting, Sender sender) throws Exception {
        System.out.println(setting);
        for (int number = 0; ; number++) {
            sender.send(String.valueOf(number));
            Thread.sleep(200);
        }
    }
}
