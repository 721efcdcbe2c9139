using System.Text.Json;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Maintenance.Commands;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Host.Tests;

/// <summary>Moves a folder with indexed and unflushed rows to a bucket in memory.</summary>
[Trait("Speed", "Slow")]
public sealed class FolderMoveTests : IAsyncLifetime
{
    private const int Rows = 1_500, Dimension = 64;

    private readonly TemporaryFolder _folder = new();
    private readonly MemoryObjectStore _objects = new();
    private readonly InterceptedObjects _bucket;
    private int _rows;

    public FolderMoveTests() => _bucket = new(_objects);

    private HostOptions Local => TestHost.In(Path.Combine(_folder.Path, "data")) with { Minio = new() { BucketName = "books" } };

    private HostOptions Remote => Local with { DataFolder = Path.Combine(_folder.Path, "cache"), StorageType = StorageType.Remote };

    private ServerHooks Hooks => new() { Bucket = _bucket };

    public async ValueTask InitializeAsync() => await ServeAsync(Local, async server =>
    {
        await server.PostAsync("collections/create", "books", $"'dimension': {Dimension}, 'params': {{'consistencyLevel': 'Strong'}}");
        await InsertAsync(server, Rows);
        await server.PostAsync("snapshots/create", "books", "'snapshotName': 'monday'");
        await UntilAsync(async () => (await server.PostAsync("indexes/describe", "books", "'indexName': 'vector'"))[0]
            .GetProperty("indexedRows").GetInt32() == Rows);
        await InsertAsync(server, 10);
    });

    public ValueTask DisposeAsync()
    {
        _folder.Delete();
        return ValueTask.CompletedTask;
    }

    [Fact]
    public async Task Everything_arrives_and_cold_indexes_are_added_without_new_graphs()
    {
        var answers = new List<string>();
        await ServeAsync(Local, async server =>
        {
            await server.PostAsync("aliases/create", "books", "'aliasName': 'library'");
            await server.PostAsync("snapshots/restore", "books",
                "'sourceCollectionName': 'books', 'snapshotName': 'monday', 'targetCollectionName': 'fork'");
            await server.PostAsync("collections/load", "fork");
            await server.PostAsync("entities/delete", "books", "'filter': 'id in [3, 1505]'");
            await server.GetAsync("users/create", """{"userName": "ann", "password": "ann reads"}""");
            answers.AddRange(await AskAsync(server));
        });
        var files = FilesOfFolder();

        Assert.Contains("the database is now in bucket 'books'", await MoveAsync(Local), StringComparison.Ordinal);

        Assert.Superset(files.Where(file => !file.Contains("/meta/", StringComparison.Ordinal)).ToHashSet(), FilesOfFolder());
        var moved = await IndexesAsync();
        Assert.All(moved, index => Assert.Equal((true, 0), (index.AwaitsCold, index.ColdBytes)));
        await ServeAsync(Remote, async server =>
        {
            Assert.Equal(answers, await AskAsync(server));
            await UntilAsync(async () => (await IndexesAsync()).TrueForAll(index => index is { AwaitsCold: false, ColdBytes: > 0 }));
        });
        Assert.Equal(moved.Select(index => index.Path), (await IndexesAsync()).Select(index => index.Path));
        Assert.NotNull(await _objects.HeadAsync(ObjectPaths.ColdIndexOf(Assert.Single(moved.DistinctBy(i => i.Path)).Path), default));
        await ServeAsync(Remote, async server => Assert.Equal(answers, await AskAsync(server)));

        // Repeating the keyed insert changes nothing.
        static async Task<string[]> AskAsync(RestServer server) =>
        [
            await server.TextAsync("entities/insert", InsertOf(9_000, 1), ("Idempotency-Key", "once")),
            $"{await CountAsync(server, "library")} and {await CountAsync(server, "fork")} rows",
            await server.TextAsync("entities/search", $$"""{"collectionName": "books", "data": [{{VectorOf(7)}}], "limit": 1}"""),
            await server.TextAsync("snapshots/list", """{"collectionName": "books"}"""),
            await server.TextAsync("users/list", "{}"),
        ];
    }

    [Fact]
    public async Task Move_killed_after_each_put_leaves_one_complete_copy() // (D2)
    {
        var (kills, servedBetween) = (0, 0);
        for (var survived = 0; !await TryMoveAsync(survived); survived++)
        {
            kills++;
            var (inFolder, inBucket) = (await FindRejectionAsync(Local), await FindRejectionAsync(Remote));
            Assert.False(inFolder is null && inBucket is null, $"both copies are usable after {survived} puts");
            servedBetween += inFolder is null ? 1 : 0;
            if (inFolder is not null)
            {
                Assert.Matches("unfinished|was moved", inFolder);
                Assert.DoesNotContain("repair", inFolder, StringComparison.Ordinal);
                await MoveAsync(Local);
                break;
            }
        }

        Assert.True(kills > 3 && servedBetween > 3, $"{kills} kills; the folder was served after {servedBetween}");
        await ServeAsync(Remote, async server => Assert.Equal(_rows, await CountAsync(server, "books")));
        Assert.Matches(@"was moved to bucket 'books' with root path '\w*' \(--storageType remote\)$", await FindRejectionAsync(Local));
        Assert.Contains("already in", await MoveAsync(Local), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Move_killed_while_it_activates_the_bucket_is_finished_with_either_storage_type(bool isStored)
    {
        _bucket.Intercept = async request =>
        {
            var isLast = request is { Verb: "put", Key: DeploymentMark.ObjectKey } && await _objects.HeadAsync(request.Key, default) is { };
            await (isLast && !isStored ? Task.CompletedTask : request.ApplyAsync());
            await (isLast ? Task.FromCanceled(new(canceled: true)) : Task.CompletedTask);
        };
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => MoveAsync(Local));
        _bucket.Intercept = request => request.ApplyAsync();

        Assert.Contains("was moved", await FindRejectionAsync(Local), StringComparison.Ordinal);
        Assert.EndsWith("is unfinished: repeat `minimilvus move --to bucket`", await FindRejectionAsync(Remote), StringComparison.Ordinal);
        await MoveAsync(Local with { StorageType = isStored ? StorageType.Local : StorageType.Remote });
        await ServeAsync(Remote, async server => Assert.Equal(_rows, await CountAsync(server, "books")));
    }

    [Fact]
    public async Task Files_of_the_folder_stay_retired_when_the_metadata_returns_to_it()
    {
        await MoveAsync(Local);
        await MoveVerb.RunAsync(
            new(Local with { StorageType = StorageType.Remote }, TextWriter.Null) { Hooks = Hooks }, MetaType.Embedded, default);

        Assert.Contains("the database was moved", await FindRejectionAsync(Local), StringComparison.Ordinal);
        Assert.Null(await FindRejectionAsync(Local with { StorageType = StorageType.Remote }));
    }

    [Theory]
    [InlineData("object", "already holds the object 'photos/cat'")]
    [InlineData("deployment", "already holds deployment")]
    [InlineData("lying bucket", "returned other bytes")]
    [InlineData("damaged file", "expected checksum")]
    [InlineData("missing file", "does not exist")]
    [InlineData("damaged log", "had been confirmed")]
    [InlineData("running", "in use")]
    public async Task Rejected_move_leaves_the_folder_in_service(string problem, string reason)
    {
        var file = FilesOfFolder().First(f => f.EndsWith(problem == "damaged log" ? ".wal" : ".idx", StringComparison.Ordinal)
            && (problem != "damaged log" || File.ReadAllBytes(f).AsSpan().Count("WPBK"u8) > 2));
        var bytes = await File.ReadAllBytesAsync(file);
        await (problem switch
        {
            "object" => _objects.PutAsync("photos/cat", default, PutCondition.Always, default).AsTask(),
            "deployment" => ServeAsync(Remote, _ => Task.CompletedTask),
            "damaged file" or "damaged log" => File.WriteAllBytesAsync(file, [.. bytes[..130], (byte)~bytes[130], .. bytes[131..]]),
            "missing file" => Task.Run(() => File.Delete(file)),
            _ => Task.CompletedTask,
        });
        _bucket.Intercept = async request =>
        {
            await request.ApplyAsync();
            var lies = problem == "lying bucket" && request.Verb == "put" && ObjectPaths.IsIndexFile(request.Key);
            await (lies ? _objects.PutAsync(request.Key, default, PutCondition.Always, default).AsTask() : Task.CompletedTask);
        };

        await (problem == "running" ? ServeAsync(Local, _ => AssertRejectedAsync()) : AssertRejectedAsync());

        await File.WriteAllBytesAsync(file, bytes);
        Assert.Null(await FindRejectionAsync(Local));

        async Task AssertRejectedAsync() => Assert.Contains(
            reason, (await Assert.ThrowsAsync<MiniMilvusException>(() => MoveAsync(Local))).Message, StringComparison.Ordinal);
    }

    private static string VectorOf(int key) => JsonSerializer.Serialize(new Random(key).GetItems([1, 2, 3, 5, 8], Dimension));

    private static string InsertOf(int first, int rows) => """{"collectionName": "books", "data": ["""
        + string.Join(',', Enumerable.Range(first, rows).Select(key => $$"""{"id": {{key}}, "vector": {{VectorOf(key)}}}""")) + "]}";

    private static async Task<int> CountAsync(RestServer server, string name) =>
        (await server.PostAsync("entities/query", name, "'outputFields': ['count(*)']"))[0].GetProperty("count(*)").GetInt32();

    private static async Task UntilAsync(Func<Task<bool>> condition)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        while (!await condition())
        {
            await Task.Delay(20, limit.Token);
        }
    }

    private HashSet<string> FilesOfFolder() =>
        [.. Directory.GetFiles(Local.DataFolder, "*", SearchOption.AllDirectories).Select(file => file.Replace('\\', '/'))];

    private async Task InsertAsync(RestServer server, int rows)
    {
        await server.GetAsync("entities/insert", InsertOf(_rows, rows));
        _rows += rows;
    }

    /// <summary>Those of the collection, its snapshot and its fork.</summary>
    private async Task<List<SegmentIndexRecord>> IndexesAsync() =>
    [
        .. (await new BucketJournal(_objects, BucketJournal.ServerPrefix, TimeProvider.System)
            .RangeAsync(CatalogKeys.SegmentPrefix, default)).Entries.SelectMany(entry => CatalogCodec.Segment(entry).Indexes),
    ];

    private async Task<string> MoveAsync(HostOptions options)
    {
        using var output = new StringWriter();
        await MoveVerb.RunAsync(new(options, output) { Hooks = Hooks }, MetaType.Bucket, default);
        return output.ToString();
    }

    /// <summary>The next put is stored, but kills the mover. Its release of the journal stands in for the expiry of its lease.</summary>
    private async Task<bool> TryMoveAsync(int puts)
    {
        _bucket.Intercept = async request =>
        {
            await request.ApplyAsync();
            var isStep = request.Verb == "put" && !request.Key.StartsWith("probe/", StringComparison.Ordinal)
                && !request.Key.StartsWith(BucketJournal.ServerPrefix, StringComparison.Ordinal);
            await (isStep && Interlocked.Decrement(ref puts) < 0 ? Task.FromCanceled(new(canceled: true)) : Task.CompletedTask);
        };
        try
        {
            await MoveAsync(Local);
            return true;
        }
        catch (OperationCanceledException)
        {
            return false;
        }
        finally
        {
            _bucket.Intercept = request => request.ApplyAsync();
        }
    }

    /// <summary>Returns the error of a start. If there is none, checks the rows and adds one.</summary>
    private async Task<string?> FindRejectionAsync(HostOptions options)
    {
        try
        {
            await ServeAsync(options, async server =>
            {
                Assert.Equal(_rows, await CountAsync(server, "books"));
                await InsertAsync(server, 1);
            });
            return null;
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Invalid)
        {
            return e.Message;
        }
    }

    private async Task ServeAsync(HostOptions options, Func<RestServer, Task> use)
    {
        var server = new RestServer();
        await server.StartAsync(options, Hooks);
        try
        {
            await use(server);
        }
        finally
        {
            await server.DisposeAsync();
        }
    }
}
