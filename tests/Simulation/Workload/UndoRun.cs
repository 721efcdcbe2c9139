using System.Collections.Immutable;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Simulation.Model;
using MiniMilvus.Simulation.World;
using KeyValuePair = MiniMilvus.Contracts.Wire.Common.KeyValuePair;
using RetentionPeriod = MiniMilvus.Core.Catalog.RetentionPeriod;
using Timestamp = MiniMilvus.Core.Time.Timestamp;
using TimeToLive = MiniMilvus.Core.Catalog.TimeToLive;

namespace MiniMilvus.Simulation.Workload;

/// <summary>
/// Records the state of a collection after each step, and forks at that moment late in its retention period, when compaction and garbage
/// collection have had their chance (F5). Steps are idempotent and repeated until they succeed, so crashes leave the model exact.
/// </summary>
internal sealed class UndoRun(SimWorld world, SimClient client, SimFiles files, Random random)
{
    private const string Name = "source";
    private const string Rule = "F5 every moment of the retention period can be forked exactly";

    private static readonly TimeSpan s_retention = TimeSpan.FromSeconds(24);
    private static readonly TimeSpan s_forkAge = TimeSpan.FromSeconds(16);
    private static readonly string[] s_partitions = ["_default", "a", "b"];

    private readonly CollectionModel _collection = new(Name, 2, world.Violations);
    private readonly List<Moment> _moments = [];
    private readonly List<(int Seconds, Timestamp Until)> _formerTimesToLive = [];
    private Moment _state = new(default, [], ["_default"], 0, default);
    private int _next;
    private int _forks;
    private bool _hasEnded;

    private enum Step { Upsert, Delete, Import, FailedImport, DropPartition, Truncate, SetTimeToLive, AddField, Compact }

    public static SeedReport Run(int seed)
    {
        var files = new SimFiles();
        var world = new SimWorld(seed, ImportRun.Options(files) with { StepsClock = false });
        var client = new SimClient(world, new Random(seed), "undoer");
        return world.Play(new UndoRun(world, client, files, new Random((seed * 19) + 7)).StoryAsync);
    }

    private async Task StoryAsync()
    {
        await SeedRun.CreateAsync(client, _collection);
        await SetAsync(Name, RetentionPeriod.Property, (int)s_retention.TotalSeconds);
        var crashing = CrashAsync();
        Step[] round = [.. Enum.GetValues<Step>(), Step.Upsert, Step.Upsert, Step.Upsert, Step.Delete, Step.Import];
        // The first half removes no partition, so that its rows and imports outlive the retention period.
        Step[] calm = [.. round.Concat(round).Where(s => s is not (Step.DropPartition or Step.Truncate or Step.SetTimeToLive))];
        Step[] rough = [.. round, Step.DropPartition, Step.SetTimeToLive];
        random.Shuffle(calm);
        random.Shuffle(rough);
        Step[] steps = [.. calm, Step.SetTimeToLive, Step.Compact, .. rough];
        for (var (step, forked) = (0, 0); forked < steps.Length && !world.Violations.Any; step++)
        {
            if (step < steps.Length)
            {
                await TakeAsync(steps[step]);
                _moments.Add(_state with { At = await NowAsync() });
            }

            await world.DelayAsync(TimeSpan.FromMilliseconds(random.Next(3000)));
            while (forked < _moments.Count && _moments[forked].At.Plus(s_forkAge) <= await NowAsync())
            {
                await ForkAsync(_moments[forked++], s_retention);
            }
        }

        Require(_forks > steps.Length / 2, $"only {_forks} moments were forked in time");
        _hasEnded = true;
        await crashing;
        await world.DelayAsync(2 * s_retention);
        var catalog = (await world.ClusterAsync()).Catalog.Current;
        var source = catalog.FindCollection("default", Name)!;
        var flushed = catalog.SegmentsOf(source.Id).Values.Where(s => s.State == Core.Catalog.SegmentState.Flushed);
        Require(flushed.All(s => source.Partitions.Any(p => p.Id == s.Partition)), "a dropped partition outlived the retention period");

        // A period that is raised too late gives an error or the exact state, never a part of it.
        await SetAsync(Name, RetentionPeriod.Property, 3600);
        foreach (var moment in _moments)
        {
            await ForkAsync(moment, TimeSpan.Zero);
        }
    }

    private async Task TakeAsync(Step step)
    {
        var number = random.Next(step == Step.DropPartition ? 1 : 0, s_partitions.Length);
        var (partition, began, id) = (s_partitions[number], await NowAsync(), ++_next);
        var create = new CreatePartitionRequest { CollectionName = Name, PartitionName = partition };
        await client.UntilOkAsync($"create {partition}", (s, c) => s.CreatePartition(create.Sent(), c));
        _state = _state with { Partitions = _state.Partitions.Add(partition) };
        switch (step)
        {
            case Step.Upsert:
                var rows = Enumerable.Range(0, 12).Select(_ => ((number * 100L) + random.Next(20), (long)id)).Distinct().ToList();
                var upsert = new UpsertRequest
                {
                    CollectionName = Name, PartitionName = partition, NumRows = (uint)rows.Count, FieldsData = { Wire.Fields(rows) },
                };
                await client.UntilOkAsync("upsert", async (s, c) => (await s.Upsert(upsert.Sent(), c)).Status);
                Put(rows);
                break;
            case Step.Delete:
                var keys = _state.Rows.Select(r => r.Key).Where(_ => random.Next(3) == 0).Append(-1).ToList();
                var delete = new DeleteRequest { CollectionName = Name, Expr = $"id in [{string.Join(',', keys)}]" };
                await client.UntilOkAsync("delete", async (s, c) => (await s.Delete(delete.Sent(), c)).Status);
                _state = _state with { Rows = _state.Rows.RemoveAll(r => keys.Contains(r.Key)) };
                break;
            case Step.Import or Step.FailedImport:
                var import = new ImportRequest { CollectionName = Name, PartitionName = partition };
                import.Files.Add([$"{id}/0.json", $"{id}/1.json"]);
                files.Write(import.Files[0], id, 0, 6, isWrong: false);
                files.Write(import.Files[1], id, 1, 6, isWrong: step == Step.FailedImport);
                await ImportRun.ImportAsync(world, random, client, import, step == Step.FailedImport);
                Put(step == Step.Import ? [.. files.KeysOf(id).Select(key => (key, key))] : []);
                break;
            case Step.DropPartition:
                var drop = new DropPartitionRequest { CollectionName = Name, PartitionName = partition };
                await client.UntilOkAsync($"drop {partition}", (s, c) => s.DropPartition(drop.Sent(), c));
                _state = _state with
                {
                    Rows = _state.Rows.RemoveAll(r => r.Partition == partition), Partitions = _state.Partitions.Remove(partition),
                };
                break;
            case Step.Truncate:
                var truncate = new TruncateCollectionRequest { CollectionName = Name };
                await client.UntilOkAsync("truncate", async (s, c) => (await s.TruncateCollection(truncate.Sent(), c)).Status);
                _state = _state with { Rows = [] };
                break;
            case Step.SetTimeToLive:
                var seconds = _state.TimeToLive == 0 ? random.Next(1, 4) : random.Next(2) * 20;
                await SetAsync(Name, TimeToLive.Property, seconds);
                var horizon = (await NowAsync()).Minus(s_retention);
                var inEffect = _formerTimesToLive.Where(t => t.Until > horizon).Select(t => t.Seconds).Append(_state.TimeToLive);
                var purgeable = inEffect.Min(former => (_state with { TimeToLive = former }).ExpiredAt(horizon));
                _formerTimesToLive.Add((_state.TimeToLive, began));
                _state = _state with { TimeToLive = seconds, Purgeable = purgeable };
                break;
            case Step.AddField:
                await client.AddFieldAsync(Name);
                break;
            case Step.Compact:
                await client.FlushAsync(_collection);
                await client.CompactAsync(_collection);
                break;
        }

        void Put(List<(long Key, long Value)> put) => _state = _state with
        {
            Rows = _state.Rows.RemoveAll(r => put.Exists(p => p.Key == r.Key))
                .AddRange(put.Select(p => new Row(p.Key, p.Value, partition, began))),
        };
    }

    /// <param name="promised">The fork may be rejected only if the moment is older than this.</param>
    private async Task ForkAsync(Moment moment, TimeSpan promised)
    {
        var (fork, rejection) = ($"fork{++_next}", default(string));
        var request = new RestoreSnapshotRequest
        {
            CollectionName = Name, TargetCollectionName = fork, Base = new() { Properties = { ["minimilvus.at"] = $"{moment.At.Value}" } },
        };
        await client.UntilOkAsync($"{fork} at {moment.At}", async (s, c) =>
        {
            var status = (await s.RestoreSnapshot(request.Sent(), c)).Status;
            rejection = status.Reason.Contains("expected a time at or after", StringComparison.Ordinal) ? status.Reason : null;
            return rejection is null ? ForkRun.Repeatable(status) : new Status();
        });
        if (rejection is not null)
        {
            Require(moment.At.Plus(promised) < await NowAsync(), rejection);
            return;
        }

        _forks++;
        await client.UntilOkAsync("load", (s, c) => s.LoadCollection(new LoadCollectionRequest { CollectionName = fork }, c));
        var (described, shown) = (new DescribeCollectionResponse(), new ShowPartitionsResponse());
        await client.UntilOkAsync(
            "describe", async (s, c) => (described = await s.DescribeCollection(new() { CollectionName = fork }, c)).Status);
        await client.UntilOkAsync("show", async (s, c) => (shown = await s.ShowPartitions(new() { CollectionName = fork }, c)).Status);
        var seconds = described.Properties.FirstOrDefault(p => p.Key == TimeToLive.Property)?.Value ?? "0";
        Require(seconds == $"{moment.TimeToLive}", $"{fork}: expected a time to live of {moment.TimeToLive}, found {seconds}");
        Require(moment.Partitions.SequenceEqual(shown.PartitionNames.Order()), $"{fork}: found the partitions {shown.PartitionNames}");

        // This shows the rows that have expired since the moment, and may show earlier ones.
        await SetAsync(fork, TimeToLive.Property, 0);
        var horizon = promised == TimeSpan.Zero ? moment.At : Timestamp.Later(moment.At, (await NowAsync()).Minus(promised));
        foreach (var partition in shown.PartitionNames)
        {
            var found = await QueryAsync(fork, partition);
            var expected = moment.Rows.Where(r => r.Partition == partition)
                .Where(r => r.WrittenAfter > moment.ExpiredAt(horizon) || found.Contains((r.Key, r.Value)))
                .Select(r => (r.Key, r.Value)).Order().ToList();
            Require(found.SequenceEqual(expected), $"{fork}/{partition}: expected {string.Concat(expected)}, found {string.Concat(found)}");
        }

        await client.UntilOkAsync("drop", (s, c) => s.DropCollection(new DropCollectionRequest { CollectionName = fork }, c));
    }

    private async Task<List<(long Key, long Value)>> QueryAsync(string collection, string partition)
    {
        var (query, answer) = (Wire.Query(collection, RowFilter.None.Text, ConsistencyLevel.Strong, 0, count: false), new QueryResults());
        query.PartitionNames.Add(partition);
        await client.UntilOkAsync("query", async (s, c) => (answer = await s.Query(query.Sent(), c)).Status);
        return answer.FieldsData.Count == 0 ? [] : [.. answer.FieldsData.Longs("id").Zip(answer.FieldsData.Longs("v")).Order()];
    }

    private Task SetAsync(string collection, string key, int value) => client.UntilOkAsync($"set {key} to {value}", (s, c) =>
        s.AlterCollection(new() { CollectionName = collection, Properties = { new KeyValuePair { Key = key, Value = $"{value}" } } }, c));

    private async Task<Timestamp> NowAsync()
    {
        var answer = new AllocTimestampResponse();
        await client.UntilOkAsync("now", async (s, c) => (answer = await s.AllocTimestamp(new(), c)).Status);
        return new Timestamp(answer.Timestamp);
    }

    private async Task CrashAsync()
    {
        while (!_hasEnded)
        {
            await world.DelayAsync(TimeSpan.FromMilliseconds(random.Next(2000, 30_000)));
            Action crash = random.Next(2) == 0 ? world.Cut : world.Kill;
            crash();
        }
    }

    private void Require(bool holds, string otherwise)
    {
        if (!holds)
        {
            world.Violations.Add(Rule, otherwise);
        }
    }

    private sealed record Row(long Key, long Value, string Partition, Timestamp WrittenAfter);

    /// <param name="TimeToLive">In seconds; 0 = none.</param>
    /// <param name="Purgeable">Rows up to this timestamp were expired for a whole retention period under earlier times to live.</param>
    private sealed record Moment(
        Timestamp At, ImmutableList<Row> Rows, ImmutableSortedSet<string> Partitions, int TimeToLive, Timestamp Purgeable)
    {
        public Timestamp ExpiredAt(Timestamp at) =>
            TimeToLive == 0 ? Purgeable : Timestamp.Later(Purgeable, at.Minus(TimeSpan.FromSeconds(TimeToLive)));
    }
}
