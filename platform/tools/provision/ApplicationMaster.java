import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FileStatus;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.fs.permission.FsPermission;
import org.apache.hadoop.security.UserGroupInformation;
import org.apache.hadoop.security.token.Token;
import org.apache.hadoop.util.ShutdownHookManager;
import org.apache.hadoop.yarn.api.protocolrecords.AllocateResponse;
import org.apache.hadoop.yarn.api.records.*;
import org.apache.hadoop.yarn.client.api.AMRMClient;
import org.apache.hadoop.yarn.client.api.AMRMClient.ContainerRequest;
import org.apache.hadoop.yarn.client.api.NMClient;
import org.apache.hadoop.yarn.client.api.YarnClient;
import org.apache.hadoop.yarn.conf.YarnConfiguration;

/**
 * An unmanaged application master that runs one Weir worker per container. It reads the commands "list", "start ID" and
 * "stop ID" from standard input, and answers each with a line that contains "ok" and the IDs of all workers. The
 * application ends with standard input, or with the first error.
 */
public final class ApplicationMaster {
  private static final long HEARTBEAT_MILLIS = 500;
  private static final long ACCEPT_POLL_MILLIS = 100;

  private final Configuration conf = new YarnConfiguration();
  private final AMRMClient<ContainerRequest> resourceManager = AMRMClient.createAMRMClient();
  private final NMClient nodeManagers = NMClient.createNMClient();
  private final Map<String, LocalResource> files = new HashMap<>();
  private final ContainerRequest request;
  private final Deque<String> pending = new ArrayDeque<>();
  private final Map<String, Container> running = new HashMap<>();
  private final NodeExclusion exclusion = new NodeExclusion();
  private Set<String> excluded = Collections.emptySet(); // as reported to the ResourceManager
  private volatile boolean ending;
  private static volatile boolean failed;

  private ApplicationMaster(Resource size) {
    request = new ContainerRequest(size, null, null, Priority.newInstance(0));
  }

  /** The arguments are the application's name, the queue, a container's MiB and cores, weir, and the worker script. */
  public static void main(String[] args) {
    PrintStream answers = System.out;
    System.setOut(System.err); // Hadoop may log to standard output
    try {
      ApplicationMaster master = new ApplicationMaster(Resource.newInstance(Long.parseLong(args[2]), Integer.parseInt(args[3])));
      master.submit(args[0], args[1], args[4], args[5]);
      new Thread(master::sendHeartbeats).start();
      BufferedReader commands = new BufferedReader(new InputStreamReader(System.in, "UTF-8"));
      for (String line = commands.readLine(); line != null; line = commands.readLine()) {
        answers.println("ok " + master.handle(line.split(" ")));
        answers.flush();
      }
    } catch (Throwable e) {
      fail(e);
    }
    System.exit(0);
  }

  private static void fail(Throwable e) {
    failed = true;
    System.err.println("the YARN application master failed: " + e);
    System.exit(1);
  }

  private void submit(String name, String queue, String executable, String script) throws Exception {
    Kerberos.logIn(conf);
    YarnClient yarn = YarnClient.createYarnClient();
    yarn.init(conf);
    yarn.start();
    ApplicationSubmissionContext application = yarn.createApplication().getApplicationSubmissionContext();
    ApplicationId id = application.getApplicationId();
    FileSystem fs = FileSystem.get(conf);
    Path staging = new Path(fs.getHomeDirectory(), ".weir/" + id);
    ShutdownHookManager.get().addShutdownHook(() -> end(yarn, id, fs, staging), FileSystem.SHUTDOWN_HOOK_PRIORITY + 1);
    FileSystem.mkdirs(fs, staging, new FsPermission("700"));
    upload(fs, executable, new Path(staging, "weir"));
    upload(fs, script, new Path(staging, "worker.sh"));
    java.nio.file.Files.delete(java.nio.file.Paths.get(script)); // it can contain secrets

    application.setApplicationName(name);
    application.setApplicationType("Weir");
    application.setQueue(queue);
    application.setUnmanagedAM(true);
    application.setAMContainerSpec(ContainerLaunchContext.newInstance(null, null, null, null, null, null));
    yarn.submitApplication(application);
    Token<?> token;
    while ((token = Kerberos.masterToken(yarn, id)) == null) {
      ApplicationReport report = yarn.getApplicationReport(id);
      if (report.getFinalApplicationStatus() != FinalApplicationStatus.UNDEFINED) {
        throw new IOException(id + " was not accepted: " + report.getDiagnostics());
      }
      Thread.sleep(ACCEPT_POLL_MILLIS);
    }
    UserGroupInformation.getCurrentUser().addToken(token);
    resourceManager.init(conf);
    resourceManager.start();
    Resource largest = resourceManager.registerApplicationMaster("", -1, "").getMaximumResourceCapability();
    Resource size = request.getCapability();
    if (size.getMemorySize() > largest.getMemorySize() || size.getVirtualCores() > largest.getVirtualCores()) {
      throw new IOException("the container size " + size + " exceeds the queue's maximum of " + largest + "; reduce --memory or --cores");
    }
    nodeManagers.init(conf);
    nodeManagers.start();
    System.err.println("started the YARN application " + id);
  }

  private void upload(FileSystem fs, String local, Path to) throws IOException {
    fs.copyFromLocalFile(new Path(new java.io.File(local).toURI()), to);
    FileStatus file = fs.getFileStatus(to);
    files.put(to.getName(), LocalResource.newInstance(
        URL.fromPath(file.getPath()), LocalResourceType.FILE, LocalResourceVisibility.APPLICATION, file.getLen(), file.getModificationTime()));
  }

  /** Ends the application, which stops its containers, and deletes its files. */
  private void end(YarnClient yarn, ApplicationId id, FileSystem fs, Path staging) {
    ending = true;
    try {
      Kerberos.renew();
      fs.delete(staging, true);
    } catch (IOException e) {
      System.err.println("failed to delete " + staging + ": " + e);
    }
    try {
      if (resourceManager.isInState(org.apache.hadoop.service.Service.STATE.STARTED)) {
        resourceManager.unregisterApplicationMaster(failed ? FinalApplicationStatus.FAILED : FinalApplicationStatus.SUCCEEDED, "", "");
      } else {
        yarn.killApplication(id);
      }
    } catch (Exception e) {
      System.err.println("failed to end the YARN application " + id + ": " + e);
    }
  }

  private synchronized String handle(String[] command) {
    if (command[0].equals("start")) {
      pending.add(command[1]);
      resourceManager.addContainerRequest(request);
      System.err.println("waiting for YARN to allocate a container for worker " + command[1]);
    } else if (command[0].equals("stop") && pending.remove(command[1])) {
      resourceManager.removeContainerRequest(request);
    } else if (command[0].equals("stop") && running.containsKey(command[1])) {
      resourceManager.releaseAssignedContainer(running.remove(command[1]).getId());
    }
    return String.join(" ", pending) + " " + String.join(" ", running.keySet());
  }

  /** Keeps the application alive. Each heartbeat also exchanges requests, allocations and completions. */
  private void sendHeartbeats() {
    try {
      for (; !ending; Thread.sleep(HEARTBEAT_MILLIS)) {
        AllocateResponse response = resourceManager.allocate(0);
        response.getCompletedContainersStatuses().forEach(this::completed);
        updateExcluded(response.getNumClusterNodes());
        response.getAllocatedContainers().forEach(this::allocated);
      }
    } catch (Throwable e) {
      if (!ending) {
        fail(e);
      }
    }
  }

  private synchronized void completed(ContainerStatus status) {
    Container container = running.values().stream().filter(c -> c.getId().equals(status.getContainerId())).findAny().orElse(null);
    if (container == null) {
      return;
    }
    running.values().remove(container);
    int exit = status.getExitStatus();
    System.err.println(container.getId() + " exited with status " + exit + ": " + status.getDiagnostics().trim());
    // INVALID means that the launch failed. The other negative statuses are decisions of YARN, such as preemption.
    if (exit > 0 || exit == ContainerExitStatus.INVALID || exit == ContainerExitStatus.DISKS_FAILED) {
      addFailure(container);
    }
  }

  private synchronized void addFailure(Container container) {
    exclusion.addFailure(nodeName(container), System.nanoTime());
  }

  /** Returns the name by which the scheduler knows the container's node. */
  private String nodeName(Container container) {
    boolean withPort = conf.getBoolean(YarnConfiguration.RM_SCHEDULER_INCLUDE_PORT_IN_NODE_NAME, false);
    return withPort ? container.getNodeId().toString() : container.getNodeId().getHost();
  }

  private synchronized void updateExcluded(int clusterNodes) {
    Set<String> next = exclusion.excluded(clusterNodes, System.nanoTime());
    if (next.equals(excluded)) {
      return;
    }
    List<String> added = new ArrayList<>(next);
    List<String> removed = new ArrayList<>(excluded);
    added.removeAll(excluded);
    removed.removeAll(next);
    resourceManager.updateBlacklist(added, removed);
    excluded = next;
    System.err.println("nodes that are excluded because workers failed on them repeatedly: " + next);
  }

  private synchronized void allocated(Container container) {
    if (!pending.isEmpty() && excluded.contains(nodeName(container))) { // it was allocated before the exclusion
      resourceManager.releaseAssignedContainer(container.getId());
      resourceManager.removeContainerRequest(request); // only a changed request is sent again
      resourceManager.addContainerRequest(request);
      return;
    }
    String worker = pending.poll();
    if (worker == null) {
      resourceManager.releaseAssignedContainer(container.getId());
      return;
    }
    resourceManager.removeContainerRequest(request);
    running.put(worker, container);
    new Thread(() -> launch(worker, container)).start(); // an unreachable node must not delay the heartbeats
  }

  private void launch(String worker, Container container) {
    String host = container.getNodeId().getHost();
    String command = "/bin/sh worker.sh " + worker + " " + host + " ><LOG_DIR>/stdout 2><LOG_DIR>/stderr";
    try {
      nodeManagers.startContainer(container,
          ContainerLaunchContext.newInstance(files, null, Collections.singletonList(command), null, Kerberos.containerTokens(conf), null));
      System.err.println("started worker " + worker + " in " + container.getId() + " on " + host);
    } catch (Exception e) {
      System.err.println("failed to start " + container.getId() + " on " + host + ": " + e);
      addFailure(container);
      handle(new String[] {"stop", worker});
    }
  }
}
