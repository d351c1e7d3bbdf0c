// Plays the statements of lib/driver_steps.py with a JDBC driver. The argument is the URL.
import java.io.BufferedReader;
import java.io.ByteArrayInputStream;
import java.io.InputStreamReader;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.nio.charset.StandardCharsets;
import java.sql.*;
import java.time.*;
import java.util.*;

public class Steps {
    static void bind(PreparedStatement statement, int index, String kind, String text) throws SQLException {
        switch (kind) {
        case "null" -> statement.setObject(index, null);
        case "int" -> {
            if (new BigInteger(text).bitLength() < 64) statement.setLong(index, Long.parseLong(text));
            else statement.setBigDecimal(index, new BigDecimal(text));
        }
        case "decimal" -> statement.setBigDecimal(index, new BigDecimal(text));
        case "float" -> statement.setFloat(index, Float.parseFloat(text));
        case "double" -> statement.setDouble(index, Double.parseDouble(text));
        // A stream is sent with COM_STMT_SEND_LONG_DATA.
        case "bytes" -> statement.setBinaryStream(index, new ByteArrayInputStream(HexFormat.of().parseHex(text)));
        case "date" -> statement.setObject(index, LocalDate.parse(text));
        case "time" -> statement.setObject(index, Duration.parse(text.replaceAll("(.*):(.*):(.*)", "PT$1H$2M$3S")));
        case "datetime" -> statement.setObject(index, LocalDateTime.parse(text.replace(' ', 'T')));
        default -> statement.setString(index, text);
        }
    }

    static String spell(Object value) {
        if (value == null) return "NULL";
        return HexFormat.of().formatHex(value instanceof byte[] bytes ? bytes : value.toString().getBytes(StandardCharsets.UTF_8));
    }

    static String describe(PreparedStatement statement) throws SQLException {
        ParameterMetaData parameters = statement.getParameterMetaData();
        StringJoiner row = new StringJoiner(",");
        for (int i = 1; i <= parameters.getParameterCount(); i++) row.add(spell(parameters.getParameterTypeName(i)));
        return row.toString();
    }

    static String execute(PreparedStatement statement, String[] fields) throws SQLException {
        for (int i = 1; i < fields.length; i++) {
            String[] parts = fields[i].split(":", 2);
            bind(statement, i, parts[0], parts[1]);
        }
        if (!statement.execute()) return "";
        StringJoiner rows = new StringJoiner(" ");
        for (ResultSet result = statement.getResultSet(); result.next();) {
            StringJoiner row = new StringJoiner(",");
            for (int i = 1; i <= result.getMetaData().getColumnCount(); i++) row.add(spell(result.getObject(i)));
            rows.add(row.toString());
        }
        return rows.toString();
    }

    public static void main(String[] arguments) throws Exception {
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        Map<String, PreparedStatement> statements = new HashMap<>();
        try (Connection connection = DriverManager.getConnection(arguments[0])) {
            for (String line; (line = input.readLine()) != null;) {
                String[] fields = line.split("\t");
                String sql = fields[0];
                try {
                    if (!statements.containsKey(sql)) statements.put(sql, connection.prepareStatement(sql.replaceFirst("^\\?", "")));
                    System.out.println(sql.startsWith("?") ? describe(statements.get(sql)) : execute(statements.get(sql), fields));
                } catch (SQLException error) {
                    System.out.println("ERROR " + error.getMessage());
                }
            }
        }
    }
}
