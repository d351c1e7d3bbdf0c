// Runs the examples for Spring of docs/developing/frameworks.md. clients/test_retries.py describes the dialogue.
import java.io.FileReader;
import java.util.Properties;
import java.util.Scanner;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.transaction.support.TransactionTemplate;

public class Spring {
    private static final Scanner input = new Scanner(System.in);

    private static String ask(String prompt) {
        System.out.println(prompt);
        return input.nextLine();
    }

    public static void main(String[] arguments) throws Exception {
        Properties settings = new Properties();
        settings.load(new FileReader("application.properties"));
        DriverManagerDataSource source = new DriverManagerDataSource(settings.getProperty("spring.datasource.url"),
            settings.getProperty("spring.datasource.username"), settings.getProperty("spring.datasource.password"));
        // The driver chooses a host at random, so one connection might never meet a dead one.
        for (int i = 0; i < 10; i++) source.getConnection().close();

        JdbcTemplate jdbc = new JdbcTemplate(source);
        TransactionTemplate template = new TransactionTemplate(new DataSourceTransactionManager(source));
        while (true) {
            Retrying.transaction(template, status -> {
                for (String statement = ask("begun"); !statement.isEmpty(); statement = ask("executed")) jdbc.update(statement);
                return null;
            });
            System.out.println("committed");
        }
    }
}
