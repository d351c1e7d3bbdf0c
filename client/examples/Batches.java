// Batches.java: the batches of batches.c, from Java over JDBC.
//
// Create the tables of batches.sql, and then:
//
//     java -cp /usr/share/java/mariadb-java-client.jar Batches.java \
//         'jdbc:mariadb://127.0.0.1:3306/DATABASE?user=root&allowMultiQueries=true'
//
// allowMultiQueries lets one round trip carry the reads of several tables.
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.Collections;
import java.util.HashMap;
import java.util.Map;

public class Batches {
    static final int ER_LOCK_WAIT_TIMEOUT = 1205, ER_LOCK_DEADLOCK = 1213;

    // Writes six rows of two tables in one transaction.
    static void writeUsers(Connection connection) throws SQLException {
        String[] names = {"Ada", "Grace", "Edsger"};
        connection.setAutoCommit(false);
        try (PreparedStatement users = connection.prepareStatement(
                 "INSERT INTO users (id, name) VALUES (?, ?) ON DUPLICATE KEY UPDATE name = VALUES(name)");
             PreparedStatement scores = connection.prepareStatement(
                 "INSERT INTO scores (user_id, points) VALUES (?, ?) ON DUPLICATE KEY UPDATE points = VALUES(points)")) {
            for (int id = 1; id <= 3; id++) {
                users.setLong(1, id);
                users.setString(2, names[id - 1]);
                users.addBatch();
                scores.setLong(1, id);
                scores.setLong(2, 100L * id);
                scores.addBatch();
            }
            users.executeBatch();
            scores.executeBatch();
        }
        connection.commit();
    }

    // Reads four keys from each of two tables in one round trip. The rows come in any order, and a
    // key without a row is left out, so each row carries its key.
    static void printUsers(Connection connection) throws SQLException {
        long[] ids = {1, 2, 3, 4};
        String list = String.join(",", Collections.nCopies(ids.length, "?"));
        Map<Long, String> names = new HashMap<>();
        Map<Long, Long> points = new HashMap<>();
        connection.setAutoCommit(true);
        try (PreparedStatement read = connection.prepareStatement(
                 "SELECT id, name FROM users WHERE id IN (" + list + ");"
                 + "SELECT user_id, points FROM scores WHERE user_id IN (" + list + ")")) {
            for (int i = 0; i < 2 * ids.length; i++) read.setLong(i + 1, ids[i % ids.length]);
            read.execute();
            for (ResultSet rows = read.getResultSet(); rows.next();) names.put(rows.getLong(1), rows.getString(2));
            read.getMoreResults();
            for (ResultSet rows = read.getResultSet(); rows.next();) points.put(rows.getLong(1), rows.getLong(2));
        }
        for (long id : ids) {
            if (names.containsKey(id) && points.containsKey(id)) {
                System.out.printf("user %d: %s, %d points%n", id, names.get(id), points.get(id));
            } else {
                System.out.printf("user %d: not found%n", id);
            }
        }
    }

    static long lockPoints(PreparedStatement lock, long id) throws SQLException {
        lock.setLong(1, id);
        try (ResultSet row = lock.executeQuery()) {
            if (!row.next()) throw new SQLException("user " + id + " has no score");
            return row.getLong(1);
        }
    }

    // Moves 30 points from user 1 to user 2. It locks both rows, and then writes them and commits.
    static void transfer(Connection connection) throws SQLException {
        connection.setAutoCommit(false);
        try (PreparedStatement lock = connection.prepareStatement("SELECT points FROM scores WHERE user_id = ? FOR UPDATE");
             PreparedStatement update = connection.prepareStatement("UPDATE scores SET points = ? WHERE user_id = ?")) {
            long[] points = {lockPoints(lock, 1) - 30, lockPoints(lock, 2) + 30};
            for (int id = 1; id <= 2; id++) {
                update.setLong(1, points[id - 1]);
                update.setLong(2, id);
                // A driver may send the rest of a JDBC batch after a failure. Without autocommit,
                // the rollback in main undoes that too.
                update.addBatch();
            }
            update.executeBatch();
            connection.commit();
            System.out.printf("after the transfer: %d and %d points%n", points[0], points[1]);
        }
    }

    public static void main(String[] arguments) throws SQLException {
        try (Connection connection = DriverManager.getConnection(arguments[0])) {
            connection.setTransactionIsolation(Connection.TRANSACTION_READ_COMMITTED);
            writeUsers(connection);
            printUsers(connection);
            for (int attempt = 1;; attempt++) {
                try {
                    transfer(connection);
                    return;
                } catch (SQLException error) {
                    int number = error.getErrorCode();
                    if (attempt == 10 || (number != ER_LOCK_DEADLOCK && number != ER_LOCK_WAIT_TIMEOUT)) throw error;
                    connection.rollback();
                }
            }
        }
    }
}
