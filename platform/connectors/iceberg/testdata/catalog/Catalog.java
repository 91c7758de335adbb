import java.net.InetSocketAddress;
import java.util.Map;
import org.apache.iceberg.inmemory.InMemoryCatalog;
import org.apache.iceberg.rest.RESTCatalogAdapter;
import org.apache.iceberg.rest.RESTCatalogServlet;
import org.eclipse.jetty.ee10.servlet.ServletContextHandler;
import org.eclipse.jetty.ee10.servlet.ServletHolder;
import org.eclipse.jetty.server.Server;

/** Serves Iceberg's own catalog: PORT, and where new tables are. */
class Catalog {
    public static void main(String[] args) throws Exception {
        var catalog = new InMemoryCatalog();
        catalog.initialize("lake", Map.of("warehouse", args[1]));
        var server = new Server(new InetSocketAddress("127.0.0.1", Integer.parseInt(args[0])));
        var handler = new ServletContextHandler();
        handler.addServlet(new ServletHolder(new RESTCatalogServlet(new RESTCatalogAdapter(catalog))), "/*");
        server.setHandler(handler);
        server.start();
        server.join();
    }
}
