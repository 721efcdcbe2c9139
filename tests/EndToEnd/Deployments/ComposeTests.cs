using MiniMilvus.Client;
using YamlDotNet.Core;
using YamlDotNet.Serialization;
using YamlDotNet.Serialization.NamingConventions;

namespace MiniMilvus.EndToEnd;

[Collection("Deployments")]
public sealed class ComposeTests
{
    private static readonly IDeserializer s_yaml =
        new DeserializerBuilder().WithNamingConvention(CamelCaseNamingConvention.Instance).IgnoreUnmatchedProperties().Build();

    [Fact]
    public void Cluster_is_opt_in_and_shares_no_port_or_volume()
    {
        var services = Read().Services;
        var single = Assert.Single(services, s => s.Value.Profiles.Length == 0);
        Assert.Equal("minimilvus", single.Key);
        Assert.Contains("127.0.0.1:19530:19530", single.Value.Ports);
        Assert.Distinct(services.Values.SelectMany(s => s.Ports).Select(port => port.Split(':')[^2]));
        Assert.Distinct(services.Values.SelectMany(s => s.Volumes).Select(volume => volume.Split(':')[0]));
    }

    [Fact]
    public void Only_the_API_is_reachable_and_only_on_loopback()
    {
        var file = Read();
        Assert.All(file.Services.Values.SelectMany(s => s.Ports), port => Assert.Matches(@"^127\.0\.0\.1:\d+:(19530|9091)$", port));
        Assert.True(file.Networks["cluster"].Internal);
        Assert.All(
            file.Services.Values.Where(s => s.Profiles.Length > 0 && !s.Command.Contains("proxy")),
            service => Assert.Equal(["cluster"], service.Networks));
    }

    [Fact]
    public void Every_server_has_only_a_default_for_the_login() => Assert.All(
        Read().Services.Values.Where(service => service.Build is not null),
        server => Assert.Equal(
            KeyValuePair.Create("MINIMILVUS__Common__Security__DefaultAccess", "Everybody"),
            Assert.Single(server.Environment, variable => variable.Key.Contains("Security", StringComparison.Ordinal))));

    [Fact]
    public void Image_contains_the_scripts_that_health_checks_run()
    {
        var scripts = Read().Services.Values.Where(s => s is { Build: not null, Profiles.Length: > 0 }).Select(s => s.Healthcheck!.Test[1]);
        var copy = Assert.Single(
            File.ReadLines(Path.Combine(Tools.Root, "Dockerfile")), line => line.StartsWith("COPY --chmod=755", StringComparison.Ordinal));
        Assert.Contains(Assert.Single(scripts.Distinct()), copy.Split(' ').Select(name => $"/app/{name}"));
    }

    [Fact]
    public void Compose_and_the_chart_agree_on_images_and_keep_minutes_of_etcd_history()
    {
        const string retention = "--auto-compaction-retention=5m";
        var (services, chart) = (Read().Services, Path.Combine(Tools.Root, "deploy/helm/minimilvus"));
        Assert.All(["etcd", "minio"], name => Assert.Contains($"image: {services[name].Image}", File.ReadAllText($"{chart}/values.yaml")));
        Assert.Contains(retention, services["etcd"].Command);
        Assert.Contains(retention, File.ReadAllText($"{chart}/templates/etcd.yaml"));
    }

    [Fact(Explicit = true)]
    public async Task Cluster_profile_serves_and_fails_over_as_plain_processes()
    {
        Tools.Require("docker-compose", "etcd", "etcdctl", "minio", "curl");
        var (code, rendered) = await Tools.RunAsync(
            TimeSpan.FromMinutes(1), "sh", ["-c", "docker-compose --profile cluster config 2> /dev/null"]);
        Assert.Equal(0, code);

        await using var host = new ContainerHost();
        var containers = new List<Container>();
        foreach (var (name, service) in s_yaml.Deserialize<ComposeFile<Service>>(rendered).Services.Where(s => s.Value.Profiles.Length > 0))
        {
            var declared = Read().Services[name];
            containers.Add(new Container(
                name, host.NextAddress(), Container.CommandOf(declared.Image, service.Command),
                service.Environment, [.. declared.Volumes.Select(v => v.Split(':')[1])], [service.Healthcheck!.Test[1..]]));
            foreach (var port in (int[])[2379, 9000, 19540])
            {
                host.Endpoints[$"{name}:{port}"] = $"{containers[^1].Address}:{port}";
            }
        }

        await host.StartAsync(containers);

        using var writer = Connect("proxy-1");
        using var reader = Connect("proxy-2");
        await host.AssertServesAsync(writer, reader);

        MilvusClient Connect(string name) =>
            new(new Uri($"http://{containers.Single(c => c.Name == name).Address}:{Read().Services[name].Ports[0].Split(':')[^1]}"));
    }

    private static ComposeFile<DeclaredService> Read() => s_yaml.Deserialize<ComposeFile<DeclaredService>>(
        new MergingParser(new Parser(new StringReader(File.ReadAllText(Path.Combine(Tools.Root, "docker-compose.yml"))))));

    private sealed record ComposeFile<TService>
    {
        public Dictionary<string, TService> Services { get; init; } = [];
        public Dictionary<string, Network> Networks { get; init; } = [];
    }

    /// <summary>The keys that all versions of Compose render in the same form.</summary>
    private record Service
    {
        public string[] Profiles { get; init; } = [];
        public string[] Command { get; init; } = [];
        public Dictionary<string, string> Environment { get; init; } = [];
        public HealthCheck? Healthcheck { get; init; }
    }

    private sealed record DeclaredService : Service
    {
        public object? Build { get; init; }
        public string? Image { get; init; }
        public string[] Ports { get; init; } = [];
        public string[] Volumes { get; init; } = [];
        public string[] Networks { get; init; } = [];
    }

    private sealed record HealthCheck
    {
        public string[] Test { get; init; } = [];
    }

    private sealed record Network
    {
        public bool Internal { get; init; }
    }
}
