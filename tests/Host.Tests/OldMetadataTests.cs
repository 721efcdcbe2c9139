using System.Security.Cryptography;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Maintenance.Commands;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Host.Tests;

/// <summary>D2: servers and commands on a restored, lost or cloned metadata folder.</summary>
[Trait("Speed", "Slow")]
public sealed class OldMetadataTests : IDisposable
{
    private const string Query = """{"collectionName": "c", "filter": "id > 0", "outputFields": ["id"], "consistencyLevel": "Strong"}""";
    private readonly TemporaryFolder _folder = new();

    private HostOptions Options => TestHost.In(PathOf("data"));

    public void Dispose() => _folder.Delete();

    [Theory]
    [InlineData("old", "older than its data: the storage has the mark")]
    [InlineData("old, without marks", "older than its data: log")]
    [InlineData("lost", "the metadata is missing")]
    public async Task Wrong_metadata_is_rejected_and_reported_and_the_right_one_still_works(string metadata, string reason)
    {
        await RunAsync(Options, ServerHooks.None, async server =>
        {
            await server.GetAsync("collections/create", """{"collectionName": "first", "dimension": 2, "params": {"shardsNum": 2}}""");
            CopyMetadata("old");
            await WriteAsync(server);
        });
        Directory.Move(PathOf("data/meta"), PathOf("right"));
        if (metadata != "lost")
        {
            Directory.Move(PathOf("old/meta"), PathOf("data/meta"));
        }

        if (metadata == "old, without marks")
        {
            Directory.Delete(PathOf("data/objects/progress"), recursive: true);
        }

        var before = DataFiles();
        await AssertRejectedAsync(MiniMilvusServer.StartAsync(Options, ServerHooks.None, default), reason);
        await AssertRejectedAsync(RepairVerb.RunAsync(new(Options, TextWriter.Null), null, true, default), reason);
        using StringWriter doctor = new(), verify = new();
        Assert.Equal(1, await DoctorVerb.RunAsync(new(Options, doctor), json: true, default));
        Assert.Equal(1, await VerifyVerb.RunAsync(new(Options, verify), againstLog: false, default));
        Assert.All([doctor, verify], output => Assert.Contains(reason, output.ToString(), StringComparison.Ordinal));
        Assert.Equal(before, DataFiles());

        Directory.Delete(PathOf("data/meta"), recursive: true);
        Directory.Move(PathOf("right"), PathOf("data/meta"));
        await RunAsync(Options, ServerHooks.None, AssertRowAsync);
    }

    [Fact]
    public async Task Metadata_from_before_a_restart_is_rejected_even_without_marks()
    {
        await RunAsync(Options, ServerHooks.None, WriteAsync);
        CopyMetadata("old");
        await RunAsync(Options, ServerHooks.None, AssertRowAsync);
        Directory.Delete(PathOf("data/objects/progress"), recursive: true);
        Directory.Delete(PathOf("data/meta"), recursive: true);
        Directory.Move(PathOf("old/meta"), PathOf("data/meta"));

        var before = DataFiles();
        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        await AssertRejectedAsync(MiniMilvusServer.StartAsync(Options, ServerHooks.None, limit.Token), "the metadata ends earlier");
        Assert.Equal(before, DataFiles());
    }

    [Fact]
    public async Task Rows_of_a_dropped_collection_in_data_without_marks_are_no_alarm()
    {
        await RunAsync(Options, ServerHooks.None, async server =>
        {
            await WriteAsync(server);
            await server.GetAsync("collections/drop", """{"collectionName": "c"}""");
            await WriteAsync(server);
        });
        Directory.Delete(PathOf("data/objects/progress"), recursive: true);
        await RunAsync(Options, ServerHooks.None, AssertRowAsync);
    }

    [Fact]
    public async Task Clone_of_a_running_server_is_rejected_and_the_original_keeps_serving()
    {
        var options = Options with { StorageType = StorageType.Remote, MetaType = MetaType.Embedded };
        var hooks = new ServerHooks { Bucket = new MemoryObjectStore() };
        await RunAsync(options, hooks, async server =>
        {
            await server.GetAsync("databases/create", """{"dbName": "d"}""");
            CopyMetadata("clone");
            await AssertRejectedAsync(MiniMilvusServer.StartAsync(options with { DataFolder = PathOf("clone") }, hooks, default), "a copy");
            await WriteAsync(server);
        });
        await RunAsync(options, hooks, AssertRowAsync);
    }

    private static async Task RunAsync(HostOptions options, ServerHooks hooks, Func<RestServer, Task> use)
    {
        var server = new RestServer();
        await server.StartAsync(options, hooks);
        try
        {
            await use(server);
        }
        finally
        {
            await server.DisposeAsync();
        }
    }

    private static async Task WriteAsync(RestServer server)
    {
        await server.GetAsync("collections/create", """{"collectionName": "c", "dimension": 2}""");
        await server.GetAsync("entities/insert", """{"collectionName": "c", "data": [{"id": 1, "vector": [1, 0]}]}""");
    }

    private static async Task AssertRowAsync(RestServer server) =>
        Assert.Equal("""[{"id":1}]""", await server.TextAsync("entities/query", Query));

    private static async Task AssertRejectedAsync(Task task, string reason)
    {
        var error = await Assert.ThrowsAsync<MiniMilvusException>(() => task);
        Assert.Equal(ErrorKind.Invalid, error.Kind);
        Assert.Contains(reason, error.Message, StringComparison.Ordinal);
    }

    private string PathOf(string name) => Path.Combine(_folder.Path, name);

    private void CopyMetadata(string to)
    {
        var target = Directory.CreateDirectory(PathOf($"{to}/meta"));
        foreach (var file in new DirectoryInfo(PathOf("data/meta")).GetFiles().Where(file => char.IsLower(file.Name[0])))
        {
            file.CopyTo(Path.Combine(target.FullName, file.Name)); // The lock files have upper-case names.
        }
    }

    private List<string> DataFiles() =>
    [
        .. Directory.GetDirectories(PathOf("data/logs")).Append(PathOf("data/objects"))
            .SelectMany(folder => Directory.GetFiles(folder, "*", SearchOption.AllDirectories))
            .Select(file => $"{file} {Convert.ToHexString(SHA256.HashData(File.ReadAllBytes(file)))}").Order(StringComparer.Ordinal),
    ];
}
