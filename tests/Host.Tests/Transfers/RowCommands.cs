using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Grpc.Core;
using MiniMilvus.Contracts.Subscriptions;
using MiniMilvus.Engine.Machine;
using MiniMilvus.Host.Cli;
using MiniMilvus.Import.Formats;
using MiniMilvus.Maintenance.Backups;
using MiniMilvus.Maintenance.Commands;
using MiniMilvus.Maintenance.Export;
using MiniMilvus.Maintenance.Import;

namespace MiniMilvus.Host.Tests.Transfers;

/// <summary>Runs <c>export</c> and <c>import</c> against a server, with their files in a temporary folder.</summary>
internal sealed class RowCommands(RestServer server) : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public CallInvoker Invoker { get; set; } = server.Invoker;

    /// <summary>What the commands have printed, other than rows.</summary>
    public StringWriter Messages { get; } = new() { NewLine = "\n" };

    public void Dispose()
    {
        Messages.Dispose();
        _folder.Delete();
    }

    public string PathOf(string name) => Path.Combine(_folder.Path, name);

    public string Save(string name, params IEnumerable<string> lines)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(PathOf(name))!);
        File.WriteAllLines(PathOf(name), lines);
        return PathOf(name);
    }

    /// <param name="members">The members of the request after the collection's name.</param>
    public Task<JsonElement> PostAsync(string route, string name, string members = "") =>
        server.GetAsync(route, $$"""{"collectionName": "{{name}}"{{(members.Length > 0 ? "," : "")}} {{members}} }""");

    /// <summary>Creates a collection from the description of another, as the manual does.</summary>
    public async Task CreateLikeAsync(string source, string name)
    {
        var description = JsonObject.Create(await PostAsync("collections/describe", source))!;
        description["collectionName"] = name;
        await server.GetAsync("collections/create", description.ToJsonString());
        await PostAsync("collections/load", name);
    }

    /// <summary>Returns the exit code of the real command line.</summary>
    public Task<int> RunAsync(params string[] arguments) => CommandLine.RunAsync([.. arguments, "--address", server.Server.GrpcAddress]);

    public async Task<string[]> ExportAsync(string name, string filter = "", string[]? fields = null, long limit = long.MaxValue)
    {
        using var output = new MemoryStream();
        using var progress = new ProgressLine(TextWriter.Null, TimeProvider.System);
        var request = new ExportRequest { CollectionName = name, Filter = filter, OutputFields = { fields ?? [] } };
        await new ExportVerb(Invoker, "test", Messages, progress, TimeProvider.System) { Limit = limit }
            .ToStreamAsync(request, output, default);
        return Encoding.UTF8.GetString(output.ToArray()).Split('\n')[..^1];
    }

    public async Task ImportAsync(string name, params string[] paths)
    {
        using var pool = new ThreadComputePool("test", threads: 1);
        using var progress = new ProgressLine(TextWriter.Null, TimeProvider.System);
        var api = new RestoreTarget(Invoker, "test", "default", TimeProvider.System);
        var target = new ImportTarget(name, await server.Grpc.DescribeCollectionAsync(new() { CollectionName = name }));
        await new ImportVerb(api, target, LocalFiles.Find(paths, Messages), ImportOptions.Of([]), pool, progress, Messages, Messages)
            .RunAsync(default);
    }
}
