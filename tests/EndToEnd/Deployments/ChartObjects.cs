using System.Text;
using System.Text.Json.Nodes;

namespace MiniMilvus.EndToEnd;

/// <summary>Objects read from the API server. Resolves their references as the kubelet and the cluster's DNS would.</summary>
internal sealed class ChartObjects(JsonArray items)
{
    public IEnumerable<JsonNode> OfKind(string kind) => Each(items).Where(item => $"{item["kind"]}" == kind);

    public Dictionary<string, string> Secret(string name) => Assert.Single(OfKind("Secret"), s => Name(s) == name)["data"]!.AsObject()
        .ToDictionary(entry => entry.Key, entry => Encoding.UTF8.GetString(Convert.FromBase64String($"{entry.Value}")));

    public IEnumerable<JsonNode> Select(JsonNode selector) => OfKind("Pod")
        .Where(pod => selector.AsObject().All(label => $"{pod["metadata"]!["labels"]![label.Key]}" == $"{label.Value}"));

    /// <summary>Gives each pod an address on the host, and registers each service with the first pod that it selects.</summary>
    public List<Container> Schedule(ContainerHost host)
    {
        var containers = OfKind("Pod").ToDictionary(pod => pod, pod => ToContainer(pod, host.NextAddress()));
        foreach (var service in OfKind("Service"))
        {
            var pod = Select(service["spec"]!["selector"]!).First();
            foreach (var port in Each(service["spec"]!["ports"]))
            {
                host.Endpoints[$"{Name(service)}:{port["port"]}"] = $"{containers[pod].Address}:{Port(pod, port["targetPort"])}";
            }
        }

        return [.. containers.Values];
    }

    private static IEnumerable<JsonNode> Each(JsonNode? array) => array?.AsArray().OfType<JsonNode>() ?? [];

    private static string[] Words(JsonNode? array) => [.. Each(array).Select(word => $"{word}")];

    private static string Name(JsonNode item) => $"{item["metadata"]!["name"]}";

    private static JsonNode Spec(JsonNode pod) => Assert.Single(Each(pod["spec"]!["containers"]));

    private static JsonNode Named(JsonNode? array, JsonNode? name) => Assert.Single(Each(array), item => $"{item["name"]}" == $"{name}");

    private static int Port(JsonNode pod, JsonNode? name) => (int)Named(Spec(pod)["ports"], name)["containerPort"]!;

    private static string[] Probe(JsonNode pod, JsonNode probe) => probe["httpGet"] is { } get
        ? ["curl", "-fsS", $"http://127.0.0.1:{Port(pod, get["port"])}{get["path"]}"]
        : Words(probe["exec"]!["command"]);

    private Container ToContainer(JsonNode pod, string address) => ToContainer(pod, Spec(pod), address) with
    {
        Inits = [.. Each(pod["spec"]!["initContainers"]).Select(init => ToContainer(pod, init, address))],
    };

    private Container ToContainer(JsonNode pod, JsonNode spec, string address)
    {
        JsonNode?[] probes = [spec["startupProbe"], spec["livenessProbe"], spec["readinessProbe"]];
        var files =
            from mount in Each(spec["volumeMounts"])
            let secret = Named(pod["spec"]!["volumes"], mount["name"])["secret"]
            where secret is not null
            from entry in Secret($"{secret["secretName"]}")
            select ($"{mount["mountPath"]}/{entry.Key}", entry.Value);
        return new Container(
            Name(pod),
            address,
            spec["command"] is { } command
                ? [.. Words(command), .. Words(spec["args"])]
                : Container.CommandOf($"{spec["image"]}", Words(spec["args"])),
            Each(spec["env"]).ToDictionary(variable => $"{variable["name"]}", Value),
            [.. Each(spec["volumeMounts"]).Select(mount => $"{mount["mountPath"]}")],
            [.. probes.OfType<JsonNode>().Select(probe => Probe(pod, probe))])
        { Files = files.ToDictionary() };

        string Value(JsonNode variable) => variable["valueFrom"] switch
        {
            null => $"{variable["value"]}",
            var source when source["secretKeyRef"] is { } secret => (bool?)secret["optional"] == true
                ? Secret($"{secret["name"]}").GetValueOrDefault($"{secret["key"]}", "")
                : Secret($"{secret["name"]}")[$"{secret["key"]}"],
            var source => $"{source["fieldRef"]!["fieldPath"]}" switch
            {
                "status.podIP" => address,
                "spec.nodeName" => $"node-of-{Name(pod)}",
                var field => throw new NotSupportedException(field),
            },
        };
    }
}
