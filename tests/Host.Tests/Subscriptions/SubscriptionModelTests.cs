using MiniMilvus.Contracts.Subscriptions;
using static MiniMilvus.Host.Tests.Subscriptions.EventReader;

namespace MiniMilvus.Host.Tests.Subscriptions;

/// <summary>
/// Runs a seeded sequence of operations against a server and a model. A subscriber falls behind and reconnects after arbitrary events. It
/// must receive exactly the events of each operation, with timestamps between the operation's start and end (C1, C2, C3).
/// </summary>
public sealed class SubscriptionModelTests(ITestOutputHelper output) : IAsyncDisposable
{
    private const string Alias = "live", Subscription = "audit";
    private const int EventBytesMax = 400;

    private readonly SubscriptionServer _server = new();
    private readonly List<(ulong Until, List<string> Lines)> _expected = [];
    private readonly List<Event> _received = [];
    private List<(string Partition, int Id, int V)> _rows = [];
    private List<string> _partitions = [""];
    private Func<Task> _retry = () => Task.CompletedTask;
    private Random _random = null!;
    private string _name = "c";
    private int _counter;

    public static TheoryData<int> Seeds =>
        [.. Enumerable.Range(1, Environment.GetEnvironmentVariable("MINIMILVUS_LONG") == "1" ? 30 : 2)];

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Theory]
    [MemberData(nameof(Seeds))]
    [Trait("Speed", "Slow")]
    public async Task Lagging_subscriber_receives_the_history_of_the_model(int seed)
    {
        _random = new Random(seed);
        _server.Configure = options => options with
        {
            Common = new() { RetentionDuration = TimeSpan.Zero },
            DataCoord = new() { ImportedAge = TimeSpan.Zero },
            StreamingNode = new() { TruncationInterval = TimeSpan.FromMilliseconds(100), TailBufferBytes = 1 },
            Proxy = options.Proxy with
            {
                MessageBytesMax = EventBytesMax, SubscriptionResumeWindow = TimeSpan.Zero,
                ImportKeepInterval = TimeSpan.FromHours(seed % 2), // With zero, an import has two parts.
            },
        };
        await _server.InitializeAsync();
        await _server.CreateAsync(_name, shards: 1 + (seed % 3));
        await _server.PostAsync("aliases/create", new { collectionName = _name, aliasName = Alias });
        await StartFromSnapshotAsync();

        Func<Task>[] frequent =
            [InsertAsync, InsertAsync, UpsertAsync, DeleteAsync, DeleteByValueAsync, ImportAsync, RetryAsync, ReadAsync];
        Func<Task>[] steps =
        [
            .. frequent, .. frequent, .. frequent, .. frequent, CreatePartitionAsync, CreatePartitionAsync, DropPartitionAsync,
            TruncateAsync, AddFieldAsync, RenameAsync, CompactAsync, CompactAsync, CrashAsync, RestoreAsync, ForkAsync,
        ];
        _random.Shuffle(steps);
        foreach (var step in steps)
        {
            output.WriteLine(step.Method.Name);
            await step();
        }

        await CatchUpAsync();
        await StartFromSnapshotAsync();
    }

    private static string Line(string op, (string Partition, int Id, int V) row) => $"{$"{op} {row.Partition}".Trim()} {row.Id}={row.V}";

    /// <summary>Partitions may share a key only if writes name them.</summary>
    private static string NameOf(string partition) => partition.Length > 0 ? partition : "_default";

    private int[] Keys(int countMax) => [.. Enumerable.Range(0, _random.Next(1, countMax)).Select(_ => _random.Next(25)).Distinct()];

    private string Partition() => _partitions[_random.Next(_partitions.Count)];

    private async Task ExpectAsync(params IEnumerable<string> lines) => _expected.Add((await _server.NowAsync(), [.. lines.Order()]));

    private Task AddRowsAsync(string op, string partition, IEnumerable<int> ids, int v)
    {
        var rows = ids.Select(id => (partition, id, v)).ToList();
        _rows.AddRange(rows);
        return ExpectAsync(rows.Select(row => Line(op, row)));
    }

    private Task InsertAsync() => WriteAsync("insert", Partition(), Keys(40));

    private Task UpsertAsync() => WriteAsync("upsert", Partition(), Keys(10));

    private async Task WriteAsync(string verb, string partition, int[] ids)
    {
        var v = ++_counter;
        _retry = () => _server.WriteAsync(verb, Alias, v, ids, NameOf(partition), key: $"key{v}");
        await _retry();
        _rows.RemoveAll(row => row.Partition == partition && ids.Contains(row.Id));
        await AddRowsAsync(verb, partition, ids, v);
    }

    private Task RetryAsync() => _retry();

    private Task DeleteAsync() => DeleteKeysAsync(Keys(6));

    private async Task DeleteByValueAsync()
    {
        var v = _rows.Count > 0 ? _rows[_random.Next(_rows.Count)].V : 0;
        var passing = _rows.FindAll(row => row.V == v && row.Id < 9);
        await _server.DeleteAsync(Alias, $"v == {v} and id < 9");
        _rows.RemoveAll(passing.Contains);

        // The event names the partition only if the key has a row in another.
        await ExpectAsync(passing.Select(
            row => $"{$"delete {(_rows.Exists(other => other.Id == row.Id) ? row.Partition : "")}".Trim()} {row.Id}"));
    }

    private async Task DeleteKeysAsync(int[] ids)
    {
        await _server.DeleteAsync(Alias, $"id in [{string.Join(',', ids)}]");
        _rows.RemoveAll(row => ids.Contains(row.Id));
        await ExpectAsync(ids.Select(id => $"delete {id}"));
    }

    private async Task ImportAsync()
    {
        var (partition, ids, v, fails) = (Partition(), Keys(60).ToList(), ++_counter, _random.Next(5) == 0);
        ids = [100 + v, .. ids.Except(_rows.Where(row => row.Partition == partition).Select(row => row.Id))];
        await _server.ImportAsync(_name, v, ids, NameOf(partition), fails: fails, meanwhile: async () =>
        {
            if (_random.Next(5) == 0)
            {
                await CrashAsync();
                return;
            }

            var (deleted, replaced, replacedIn) = (ids[0], ids[^1], Partition());
            await DeleteKeysAsync([deleted]);
            await WriteAsync("upsert", replacedIn, [replaced]);
            ids.RemoveAll(id => id == deleted || (id == replaced && replacedIn == partition));
            await (_random.Next(4) == 0 ? CatchUpAsync() : Task.CompletedTask);
        });
        await AddRowsAsync("insert", partition, fails ? [] : ids, v);
    }

    private async Task CreatePartitionAsync()
    {
        _partitions.Add($"p{++_counter}");
        await _server.PostAsync("partitions/create", new { collectionName = _name, partitionName = _partitions[^1] });
        await ExpectAsync($"create_partition {_partitions[^1]}");
    }

    private async Task DropPartitionAsync()
    {
        await (_partitions.Count == 1 ? CreatePartitionAsync() : Task.CompletedTask);
        var partitionName = _partitions[1];
        await _server.PostAsync("partitions/drop", new { collectionName = _name, partitionName });
        _partitions.Remove(partitionName);
        _rows.RemoveAll(row => row.Partition == partitionName);
        await ExpectAsync($"drop_partition {partitionName}");
        await InsertAsync();
    }

    private async Task TruncateAsync()
    {
        await _server.PostAsync("collections/truncate", new { collectionName = _name });
        _rows.Clear();
        await ExpectAsync("truncate");
    }

    private async Task AddFieldAsync()
    {
        await _server.PostAsync("collections/fields/add",
            new { collectionName = _name, schema = new { fieldName = "added", dataType = "Int64", nullable = true } });
        await ExpectAsync("schema");
    }

    private async Task RenameAsync() =>
        await _server.PostAsync("collections/rename", new { collectionName = _name, newCollectionName = _name = $"c{++_counter}" });

    private Task CompactAsync() => _server.CompactAsync(_name);

    private async Task CrashAsync()
    {
        await _server.RestartAsync(await _server.CopyAsync());
        await _server.LoadedAsync(_name);
        await RetryAsync();
    }

    private async Task RestoreAsync()
    {
        var (copy, rows, partitions) = (await _server.CopyAsync(), _rows.ToList(), _partitions.ToList());
        await _random.GetItems<Func<Task>>([InsertAsync, DeleteAsync, TruncateAsync, CreatePartitionAsync], 1)[0]();
        await CatchUpAsync();
        await _server.RestartAsync(copy);
        await _server.LoadedAsync(_name);
        (_rows, _partitions) = (rows, partitions);
        await InsertAsync();
        Assert.True(await _server.IsTooOldAsync(new() { CollectionName = Alias, Token = _received[^1].Token }));
        await StartFromSnapshotAsync();
    }

    private async Task ForkAsync()
    {
        var fork = $"c{++_counter}";
        await _server.ForkAsync(_name, fork);
        await CatchUpAsync();
        using var reader = await _server.FollowAsync(Alias);
        await _server.PostAsync("aliases/alter", new { collectionName = fork, aliasName = Alias });
        Assert.True((await reader.FailureAsync(before: await _server.NowAsync())).TooOld);
        await _server.WriteAsync("insert", _name, -1, [1], NameOf(""));
        _name = fork;
        await StartFromSnapshotAsync();
        await InsertAsync();
    }

    private async Task StartFromSnapshotAsync()
    {
        await _server.PostAsync("subscriptions/drop", new { collectionName = Alias, subscriptionName = Subscription });
        _expected.Clear();
        _received.Clear();
        await ReceiveAsync(1, 0);
        await ExpectAsync(["schema", .. _partitions.Skip(1).Select(p => $"create_partition {p}"), .. _rows.Select(r => Line("insert", r))]);
        await CatchUpAsync();
    }

    private async Task ReadAsync() => await ReceiveAsync(_random.Next(1, 8), await _server.NowAsync());

    private async Task CatchUpAsync()
    {
        var (now, random) = (await _server.NowAsync(), new Random(_random.Next()));
        for (var isCurrent = false; !isCurrent;)
        {
            isCurrent = await ReceiveAsync(random.Next(1, 8), now);
        }

        var actual = _received.Where(e => e.Op != Event.Types.Op.Watermark).ToLookup(e => _expected.FindIndex(s => e.Timestamp <= s.Until));
        Assert.Empty(actual[-1]);
        Assert.All(_expected.Index(), step => Assert.Equal(step.Item.Lines, Lines(actual[step.Index]).Order()));
    }

    /// <summary>Connects, by token or by name, and acknowledges some events. Returns true at a watermark for the timestamp.</summary>
    private async Task<bool> ReceiveAsync(int changes, ulong until)
    {
        using var reader = _server.Subscribe(_received.Count > 0 && changes % 2 == 0
            ? new() { CollectionName = Alias, Token = _received[^1].Token }
            : new() { CollectionName = Alias, Subscription = Subscription, Snapshot = true });
        var isCurrent = false;
        for (var isFirst = true; changes > 0 && !isCurrent; isFirst = false)
        {
            var next = await reader.NextAsync();
            Assert.Equal((isFirst, isFirst && _received.Count > 0), (next.HasResumed, next.Resumed));
            Assert.True(next.RowCount <= 1 || next.CalculateSize() <= EventBytesMax);
            Assert.True(_received is not [.., var last]
                || next.Timestamp >= last.Timestamp + (last.Op == Event.Types.Op.Watermark ? 1u : 0));
            _received.Add(next);
            (changes, isCurrent) = next.Op == Event.Types.Op.Watermark ? (changes, next.Timestamp >= until) : (changes - 1, false);
        }

        await _server.PostAsync("subscriptions/acknowledge",
            new { collectionName = Alias, subscriptionName = Subscription, token = reader.Token });
        return isCurrent;
    }
}
