namespace Konsul.Mesh.Comparison.Tests;

/// <summary>The pods that rows share, and the parts of those that they create. Servers answer with <c>POD:PORT</c>.</summary>
internal static class Workloads
{
    public const string Image = "konsul-mesh/e2e-apps:test";

    /// <summary>A containerPort that no row lists in a Service. Services use 8080 to 8082.</summary>
    public const int UnlistedPort = 8083;

    /// <summary>Open, but not a containerPort.</summary>
    public const int UndeclaredPort = 8084;

    public const int LoopbackPort = 8085;

    /// <summary>What Pod Security "restricted" asks of a container.</summary>
    private const string Unprivileged = "securityContext: {runAsNonRoot: true, allowPrivilegeEscalation: false, "
        + "capabilities: {drop: [ALL]}, seccompProfile: {type: RuntimeDefault} }";

    private static readonly string[] Servers = ["store", "canary", "lone", "manual", "exporter", "leaving", "unready", "db", "peers"];
    private static readonly string[] Callers = ["web", "report", "migrate", "orders-test"];

    public static string Idle { get; } = $"terminationGracePeriodSeconds: 1, containers: [{Container("app", "sleep, '86400'")}]";

    public static async Task DeployAsync(TestNamespace ns, bool ipv6)
    {
        await ns.CreateAsync();
        var listeners = string.Concat(Enumerable.Range(8080, 5).Select(port => $"listen {port}; {(ipv6 ? $"listen [::]:{port}; " : "")}"));
        var config = $"server {{ {listeners} listen 127.0.0.1:{LoopbackPort}; return 200 $hostname:$server_port; }}";
        await ns.ApplyAsync("ConfigMap", "nginx", $"data: {{default.conf: '{config}'}}");
        await Task.WhenAll(Servers.Append("default").Append("orders").Select(account => ns.ApplyAsync("ServiceAccount", account)));
        if (ns.Meshed)
        {
            var sources = string.Join(", ", Callers.Select(caller => $"{{name: {caller}, action: allow}}"));
            await Task.WhenAll(Servers.Select(server =>
                ns.ApplyAsync("ServiceIntentions", server, $"spec: {{destination: {{name: {server}}}, sources: [{sources}]}}")));
        }

        await Task.WhenAll(
            StartAsync(ns, "web", Idle, "labels: {app: web}"),
            StartAsync(ns, "blue", Server("store"), "labels: {app: store, track: blue}"),
            StartAsync(ns, "green", Server("store", namedPort: 8081), "labels: {app: store, track: green}"),
            StartAsync(ns, "canary", Server("canary"), "labels: {track: canary}"),
            StartAsync(ns, "plain", Server("default"), "labels: {track: plain, konsul.io/inject: disabled}"),
            StartAsync(ns, "lone", Server("lone")),
            StartAsync(ns, "manual", Server("manual")),
            StartAsync(
                ns, "exporter", Server("exporter"), "labels: {app: exporter}, annotations: {konsul.io/exclude-inbound-ports: '8081'}"));
    }

    public static async Task StartAsync(TestNamespace ns, string pod, string spec, string metadata = "", string state = "Ready")
    {
        await ns.ApplyAsync("Pod", pod, $"spec: {{{spec}}}", metadata);
        await ns.AwaitPodAsync(pod, state, "Failed");
    }

    public static string Container(string name, string command) =>
        $"{{name: {name}, image: '{Image}', command: [{command}], {Unprivileged} }}";

    /// <summary>A container that logs the response to one request, with no retry.</summary>
    public static string Curl(string name, string service) => Container(name, $"curl, -sSf, -m, '20', 'http://{service}'");

    /// <summary>The fields of a pod's spec. It also echoes UDP on port 8080.</summary>
    public static string Server(string account, int namedPort = 8080, string container = "", int graceSeconds = 1) => $$"""
        serviceAccountName: {{account}},
        terminationGracePeriodSeconds: {{graceSeconds}},
        volumes: [{name: config, configMap: {name: nginx} }],
        containers: [{
          name: app,
          image: '{{Image}}',
          command: [sh, -c, 'socat UDP4-RECVFROM:8080,fork PIPE & exec nginx -e stderr'],
          ports: [{name: named, containerPort: {{namedPort}} }, {containerPort: {{UnlistedPort}} }],
          volumeMounts: [{name: config, mountPath: /etc/nginx/conf.d}],
          {{Unprivileged}},
          {{container}}
        }]
        """;
}
