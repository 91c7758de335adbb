package weir.runtime;

import java.util.Map;

/** The arguments with which a function is opened. */
public final class Opening {
    final Project project;
    final Function function;
    final Host host;
    final String config;
    final Map<String, byte[]> assets;

    Opening(Project project, Function function, Host host, String config, Map<String, byte[]> assets) {
        this.project = project;
        this.function = function;
        this.host = host;
        this.config = config;
        this.assets = assets;
    }
}
