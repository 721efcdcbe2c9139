using System.Diagnostics;
using System.Net;
using System.Text.RegularExpressions;

namespace MiniMilvus.Rag.Tests;

/// <summary>
/// Traces the samples in a network namespace that has only loopback. ONNX Runtime queues its telemetry in the home directory and uploads
/// it some seconds later, so a short run must also leave that directory empty.
/// </summary>
public sealed partial class OfflineTests : IDisposable
{
    internal const string TraceFile = "trace";
    private const string Question = "How long is the warranty?";
    private const string Answer = "Kettles carry a two-year warranty.";

    // The empty /run hides local resolvers, whose Unix sockets would carry a lookup out of the namespace.
    private static readonly string[] s_isolatedStrace =
    [
        .. Environment.IsPrivilegedProcess ? [] : new[] { "--map-root-user" },
        "--net", "--mount", "sh", "-c", "mount -t tmpfs none /run && ip link set lo up && exec strace \"$@\"", "sh",
        "-f", "--seccomp-bpf", "-qq", "-e", "trace=execve,connect,sendto,sendmsg,sendmmsg",
    ];

    private readonly TemporaryFolder _folder = new();
    private readonly DirectoryInfo _home;

    public OfflineTests()
    {
        _home = Directory.CreateDirectory(Path.Combine(_folder.Path, "home"));
        File.WriteAllText(Path.Combine(Directory.CreateDirectory(Path.Combine(_folder.Path, "documents")).FullName, "kettle.md"), Answer);
    }

    public void Dispose() => _folder.Delete();

    [Fact]
    public async Task Rag_sample_and_its_server_use_only_loopback()
    {
        RequireNetworkNamespace();
        var (output, calls) = await TraceAsync([.. Sample("Rag"), "--documents", "documents", "--data", "data"], $"{Question}\n\n");

        Assert.Contains(Answer, output);
        Assert.Contains(calls, call => call.Contains("\"run\", \"--exit-on-stdin-close\"", StringComparison.Ordinal));
        Assert.Contains(calls, call => call.Contains("htons(19530)", StringComparison.Ordinal));
        Assert.DoesNotContain(calls, LeavesLoopback);
        Assert.Empty(_home.GetFiles("*", SearchOption.AllDirectories));
    }

    [Fact]
    public async Task Minimal_sample_and_its_embedded_database_use_only_loopback()
    {
        RequireNetworkNamespace();
        var (output, calls) = await TraceAsync([.. Sample("MinimalRag"), "documents", Question]);

        Assert.Contains(Answer, output);
        Assert.DoesNotContain(calls, LeavesLoopback);
        Assert.Empty(_home.GetFiles("*", SearchOption.AllDirectories));
    }

    [Fact]
    public async Task Both_checks_detect_ONNX_Runtime_with_its_default_telemetry()
    {
        RequireNetworkNamespace();
        var (_, calls) = await TraceAsync(
            ["env", $"DOTNET_STARTUP_HOOKS={typeof(StartupHook).Assembly.Location}", .. Sample("Rag"), "--help"]);

        Assert.Contains(calls, LeavesLoopback);
        Assert.NotEmpty(_home.GetFiles("*", SearchOption.AllDirectories));
    }

    [Theory]
    [InlineData("sin_port=htons(443), sin_addr=inet_addr(\"192.0.2.1\")", true)]
    [InlineData("sin_port=htons(53), sin_addr=inet_addr(\"127.0.0.53\")", true)]
    [InlineData("sin6_port=htons(443), inet_pton(AF_INET6, \"::ffff:192.0.2.1\", &sin6_addr)", true)]
    [InlineData("sin6_port=htons(5353), inet_pton(AF_INET6, \"ff02::fb\", &sin6_addr)", true)]
    [InlineData("sin6_port=htons(19530), inet_pton(AF_INET6, \"::ffff:127.0.0.1\", &sin6_addr)", false)]
    public void Remote_addresses_and_DNS_queries_count_as_leaving_loopback(string call, bool expected) =>
        Assert.Equal(expected, LeavesLoopback(call));

    internal static bool LeavesLoopback(string call) => call.Contains("port=htons(53)", StringComparison.Ordinal)
        || Address().Matches(call).Any(match => !IPAddress.IsLoopback(IPAddress.Parse(match.Groups[1].Value)));

    [GeneratedRegex("""(?:inet_addr\(|inet_pton\(AF_INET6, )"([^"]+)"[,)]""")]
    private static partial Regex Address();

    private static string[] Sample(string name)
    {
        var output = new DirectoryInfo(AppContext.BaseDirectory);
        var project = Path.Combine(output.FullName, "../../../../../samples", name);
        return ["dotnet", Path.Combine(project, "bin", output.Parent!.Name, output.Name, $"MiniMilvus.{name}.dll")];
    }

    private static ProcessStartInfo Isolated(IEnumerable<string> arguments)
    {
        var start = new ProcessStartInfo("env", ["unshare", .. s_isolatedStrace, .. arguments])
        {
            RedirectStandardInput = true, RedirectStandardOutput = true, RedirectStandardError = true,
        };
        // ORT_DISABLE_TELEMETRY, CI, GITHUB_ACTIONS and others turn telemetry off, and a proxy on loopback would hide its destination.
        start.Environment.Clear();
        start.Environment["PATH"] = $"{Environment.GetEnvironmentVariable("PATH")}:/usr/sbin";
        AnyDisk.Variables.ForEach(variable => start.Environment[variable.Name] = variable.Value);
        return start;
    }

    private async Task<(string Output, string[] Calls)> TraceAsync(string[] command, string input = "")
    {
        var start = Isolated(["-o", TraceFile, .. command]);
        (start.WorkingDirectory, start.Environment["HOME"]) = (_folder.Path, _home.FullName);
        using var process = Process.Start(start)!;
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(4));
        using var killing = deadline.Token.Register(() => process.Kill(entireProcessTree: true));
        await process.StandardInput.WriteAsync(input);
        var output = string.Concat(await Task.WhenAll(process.StandardError.ReadToEndAsync(), process.StandardOutput.ReadToEndAsync()));
        await process.WaitForExitAsync();
        Assert.True(process.ExitCode == 0, $"exit code {process.ExitCode}: {output}");
        return (output, await File.ReadAllLinesAsync(Path.Combine(_folder.Path, TraceFile)));
    }

    private static void RequireNetworkNamespace()
    {
        Tools.RequireLinux();
        var probe = Process.RunAndCaptureText(Isolated(["-o", "/dev/null", "true"]));
        Assert.SkipUnless(probe.ExitStatus.ExitCode == 0, $"requires strace, ip and user namespaces: {probe.StandardError.Trim()}");
    }
}
