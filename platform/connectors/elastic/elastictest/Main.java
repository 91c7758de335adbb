import java.util.List;
import java.util.Map;
import org.opensearch.Version;
import org.opensearch.common.settings.Settings;
import org.opensearch.node.InternalSettingsPreparer;
import org.opensearch.node.Node;
import org.opensearch.plugins.PluginInfo;
import org.opensearch.transport.Netty4ModulePlugin;

/** A node of OpenSearch with the settings of the command line, such as http.port=9200. */
public final class Main extends Node {
    private static final PluginInfo NETTY = new PluginInfo("transport-netty4", "HTTP and transport", Version.CURRENT.toString(),
            Version.CURRENT, "25", Netty4ModulePlugin.class.getName(), List.of(), false);

    private Main(Settings settings) {
        super(InternalSettingsPreparer.prepareEnvironment(settings, Map.of(), null, () -> "weir"),
                List.of(NETTY), true);
    }

    public static void main(String[] args) throws Exception {
        Settings.Builder settings = Settings.builder();
        for (String arg : args) {
            int at = arg.indexOf('=');
            settings.put(arg.substring(0, at), arg.substring(at + 1));
        }
        new Main(settings.build()).start();
        Thread.currentThread().join();
    }
}
