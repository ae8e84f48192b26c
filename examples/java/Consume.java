// Writes invoices: runs the tasks of queue billing until SIGINT or SIGTERM, or with --drain until none is due.
// usage: java -cp /usr/share/java/postgresql.jar Consume.java [--drain]    with JDBC_DATABASE_URL in the environment
import java.sql.*;
import javax.sql.rowset.*;
import org.postgresql.PGConnection;

class Consume {
    // Seconds: silent for longer, and others get our tasks; until the next look when no notification comes.
    static final int LEASE = Integer.parseInt(System.getenv().getOrDefault("LEASE_SECONDS", "30"));
    static final int POLL = Integer.parseInt(System.getenv().getOrDefault("POLL_SECONDS", "2"));
    static volatile boolean stop, closing;

    static Connection connect() throws SQLException {
        var connection = DriverManager.getConnection(System.getenv("JDBC_DATABASE_URL"));
        connection.setTransactionIsolation(Connection.TRANSACTION_READ_COMMITTED);
        return connection;
    }

    /** Runs a statement. What it returns stands on its first row. */
    static CachedRowSet sql(Connection connection, String text, Object... parameters) throws SQLException {
        try (var statement = connection.prepareStatement(text)) {
            for (int i = 0; i < parameters.length; i++) statement.setObject(i + 1, parameters[i]);
            var rows = RowSetProvider.newFactory().createCachedRowSet();
            if (statement.execute()) rows.populate(statement.getResultSet());
            rows.next();
            return rows;
        }
    }

    static void heartbeat(Object lease) {
        try (var connection = connect()) {
            while (sql(connection, "select renewed from pgqueue.renew_lease(?)", lease).getBoolean(1)) {
                sql(connection, "select pgqueue.reap_lost(time_limit => '1s'), pgqueue.prune_step(time_limit => '1s'), "
                    + "pgqueue.wake_step(time_limit => '1s'), pgqueue.run_schedules()"); // what workers do for all
                Thread.sleep(1000);
            }
        } catch (Exception e) { e.printStackTrace(); }
        if (closing) return;
        System.err.println("the lease is lost");
        Runtime.getRuntime().halt(1); // also in the midst of a task: others may run it now. Let a supervisor start us again
    }

    static void run(Connection connection, ResultSet task) throws SQLException {
        Object id = task.getObject("id"), leaseNumber = task.getObject("lease_number"), order = task.getObject("order_id");
        System.out.println("write_invoice " + order);
        connection.setAutoCommit(false); // one transaction for the work and its end
        try {
            sql(connection, "select pgqueue.guard(?, ?)", id, leaseNumber); // fails when the task has moved on to another worker
            sql(connection, "insert into shop_invoice select ?::bigint, count(*) + 1 from shop_invoice on conflict (order_id) do nothing", order);
            sql(connection, "select pgqueue.complete(?, ?)", id, leaseNumber);
            connection.commit();
        } catch (SQLException e) {
            connection.rollback();
            sql(connection, "select pgqueue.fail(?, ?, ?, ?)", id, leaseNumber, e.getMessage(), e.getClass().getName());
        }
        connection.setAutoCommit(true);
    }

    public static void main(String[] args) throws Exception {
        var main = Thread.currentThread();
        var end = new java.util.concurrent.FutureTask<>(() -> { stop = true; System.out.println("stopping"); main.join(); return null; });
        Runtime.getRuntime().addShutdownHook(new Thread(end));
        var connection = connect();
        sql(connection, "listen \"pgqueue:default\"");
        var lease = sql(connection, "select pgqueue.open_lease('java', make_interval(secs => ?), '{billing}', '{write_invoice}')", LEASE).getObject(1);
        var heart = new Thread(() -> heartbeat(lease));
        heart.setDaemon(true);
        heart.start();
        for (int empty = 0; !stop; ) {
            // An empty claim does not prove that no work is left.
            if (empty > 1 && java.util.List.of(args).contains("--drain") && !sql(connection,
                "select (pgqueue.reap_lost()).requeued > 0 or pgqueue.run_schedules() <= '0' or pgqueue.drain_step(?)", lease).getBoolean(1)) break;
            // The first empty look asks for notifications, and the second finds what came before that.
            if (empty > 1) connection.unwrap(PGConnection.class).getNotifications(POLL * 1000);
            var task = sql(connection, "select id, lease_number, payload ->> 'order_id' as order_id"
                + " from pgqueue.claim(?, max_tasks => 10, wait_for => make_interval(secs => ?))", lease, 3 * POLL);
            empty = task.size() > 0 ? 0 : empty + 1;
            for (; task.getRow() > 0 && !stop; task.next()) run(connection, task);
        }
        closing = true;
        sql(connection, "select pgqueue.close_lease(?)", lease); // hands back what was claimed and not begun
    }
}
