using System.Text.RegularExpressions;
using MiniMilvus.Client;
using MiniMilvus.Launcher;

namespace MiniMilvus.EndToEnd;

/// <summary>
/// Stands in for a container engine. Each container becomes a plain process with its own loopback address and root directory.
/// Only addresses and paths in its command, environment and probes are rewritten; ports are kept.
/// </summary>
internal sealed partial class ContainerHost : IAsyncDisposable
{
    private readonly DataFolder _folder = new();
    private readonly Dictionary<Container, BackgroundProcess> _running = [];
    private readonly int _subnet = ReservedPorts.Take();
    private int _addresses;

    /// <summary>Replaces DNS: maps NAME:PORT to ADDRESS:PORT.</summary>
    public Dictionary<string, string> Endpoints { get; } = [];

    /// <summary>The subnet is derived from a reserved port, so concurrent test runs do not share one.</summary>
    public string NextAddress() => $"127.{_subnet / 256}.{_subnet % 256}.{++_addresses}";

    /// <summary>Starts each container after its init containers, never restarts one, and waits until every probe has passed.</summary>
    public async Task StartAsync(IReadOnlyList<Container> containers)
    {
        foreach (var container in containers.OrderBy(container => container.Inits.Length))
        {
            foreach (var init in container.Inits)
            {
                await RunAsync(init);
            }

            await CreateFilesAsync(container);
            var start = Tools.StartInfo("env", CommandLine(container, container.Command), Root(container));
            _running[container] = new BackgroundProcess(container.Name, start);
        }

        foreach (var container in containers)
        {
            Assert.NotEmpty(container.Probes);
            foreach (var probe in container.Probes)
            {
                await BackgroundProcess.WaitAsync(_running.Values, () => ExecAsync(container, probe));
            }
        }
    }

    /// <summary>Runs a job to its successful end, and returns its output.</summary>
    public async Task<string> RunAsync(Container job)
    {
        await CreateFilesAsync(job);
        var (code, output) = await ExecAsync(job, job.Command);
        Assert.True(code == 0, output);
        return output;
    }

    /// <summary>Writes through one client and reads through the other, before and after the active coordinator is killed.</summary>
    public async Task AssertServesAsync(MilvusClient writer, MilvusClient reader)
    {
        var ledger = new Ledger("deployed");
        await ledger.CreateAsync(writer);
        Assert.True(await ledger.InsertAsync(writer, first: 0, rows: 50));
        await ledger.AssertBySearchAsync(reader, step: 1);

        if (_running.Keys.Where(c => c.Is("logstore")).ToList() is { Count: > 0 } stores)
        {
            var copies = stores.Count(store => VolumeHasRows(Root(store) + Assert.Single(store.Mounts, path => path != "/tmp")));
            Assert.True(copies > stores.Count / 2, $"expected the rows on the volumes of a majority of log stores, found {copies}");
        }

        var coordinators = _running.Keys.Where(c => c.Is("coordinator")).ToList();
        var states = await Task.WhenAll(coordinators.Select(async c => (await ExecAsync(c, c.Probes[^1])).Output.Trim()));
        Assert.Single(states, state => state.StartsWith("standby", StringComparison.Ordinal));
        await KillAsync(coordinators[Array.IndexOf(states, "OK")]);

        var next = 0;
        await BackgroundProcess.WaitAsync(_running.Values, async () =>
            (await ledger.InsertAsync(writer, first: next += 50, rows: 50) ? 0 : 1, "expected an insert to succeed after the failover"));
        await ledger.AssertByQueryAsync(reader);
    }

    public async Task KillAsync(Container container)
    {
        Assert.True(_running.Remove(container, out var process));
        await process.DisposeAsync();
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var process in _running.Values)
        {
            await process.DisposeAsync();
        }

        _folder.Dispose();
    }

    private static bool VolumeHasRows(string volume)
    {
        var vector = Ledger.VectorOf(0).SelectMany(BitConverter.GetBytes).ToArray();
        return Directory.EnumerateFiles(volume, "*", SearchOption.AllDirectories).Any(file =>
        {
            try
            {
                return File.ReadAllBytes(file).AsSpan().IndexOf(vector) >= 0;
            }
            catch (IOException)
            {
                return false; // A lock file, or a file that was just renamed.
            }
        });
    }

    public string Root(Container container) => Path.Combine(_folder.Path, container.Name);

    private Task<(int Code, string Output)> ExecAsync(Container container, string[] command) =>
        Tools.RunAsync(TimeSpan.FromMinutes(1), "env", CommandLine(container, command));

    private async Task CreateFilesAsync(Container container)
    {
        var root = Root(container);
        Array.ForEach([.. container.Mounts, "/bin"], path => Directory.CreateDirectory(root + path));
        foreach (var (path, text) in container.Files)
        {
            await File.WriteAllTextAsync(root + path, text);
        }

        await File.WriteAllTextAsync($"{root}/bin/hostname", $"#!/bin/sh\necho {container.Address}\n");
        Assert.Equal(0, (await Tools.RunAsync(TimeSpan.FromMinutes(1), "chmod", ["+x", $"{root}/bin/hostname"])).Code);
    }

    /// <summary>The arguments of env(1).</summary>
    private string[] CommandLine(Container container, string[] command) =>
    [
        $"PATH={Root(container)}/bin:{Environment.GetEnvironmentVariable("PATH")}", $"HOME={Root(container)}",
        $"MINIMILVUS_ROOT={Root(container)}", $"MINIMILVUS_APP={Path.GetDirectoryName(ServerProcess.Executable)}",
        $"MINIMILVUS__Listen={container.Address}",
        "AWS_EC2_METADATA_DISABLED=true", // Missing credentials must fail, not query a cloud's metadata service.
        .. container.Environment.Select(variable => $"{variable.Key}={Rewrite(container, variable.Value)}"),
        .. command.Select(word => Rewrite(container, word)),
    ];

    private string Rewrite(Container container, string text)
    {
        if (text.StartsWith("/app/", StringComparison.Ordinal))
        {
            return Path.Combine(Tools.Root, text["/app/".Length..]);
        }

        text = AbsolutePath().Replace(text, path =>
        {
            Assert.Contains(container.Mounts, mount => path.Value.StartsWith(mount + "/", StringComparison.Ordinal));
            return Root(container) + path.Value;
        });
        return Endpoint().Replace(text, endpoint => endpoint.Groups["host"].Value is "0.0.0.0" or "127.0.0.1"
            ? $"{container.Address}:{endpoint.Groups["port"]}"
            : Endpoints.GetValueOrDefault(endpoint.Value)
                ?? throw new InvalidOperationException($"{container.Name}: expected the name and port of a service, found {endpoint}"));
    }

    [GeneratedRegex(@"(?<=^|=)/\S+")]
    private static partial Regex AbsolutePath();

    [GeneratedRegex(@"(?<host>[\w.-]+):(?<port>\d+)")]
    private static partial Regex Endpoint();
}
