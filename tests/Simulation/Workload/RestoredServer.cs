using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Engine.Deployment;
using MiniMilvus.Maintenance.Repair;
using MiniMilvus.Simulation.Model;
using MiniMilvus.Simulation.World;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Storage.Progress;
using MiniMilvus.Woodpecker.Inspection;

namespace MiniMilvus.Simulation.Workload;

/// <summary>
/// Starts a server on restored data, writes, flushes, kills it and reads. It may reject the data, but no read may succeed without an
/// acknowledged row. A rejected folder is repaired, after which the server must work and may lack only what the repair announced.
/// </summary>
internal sealed class RestoredServer(SimWorld world, Moment moment)
{
    public const string Collection = "c";
    public const string Served = "a restore was served", Rejected = "a restore was rejected", Repaired = "a restore was repaired";
    public const string ImportLost = "a repair named a lost import", CollectionLost = "a repair named a lost collection";

    private const string Rule = "D2 a restore is correct or rejected";

    private readonly SimClient _client = new(world, new Random(world.Seed), "restorer");
    private readonly CollectionModel _model = new(Collection, 2, world.Violations);
    private readonly HashSet<long> _written = [];
    private TaskCompletionSource _down = new(), _resume = new();
    private Consent _accepted;
    private bool _importsNext;
    private long _next = 1_000_000;

    public static SeedReport Run(SimWorld world, Moment moment) => world.Play(new RestoredServer(world, moment).StoryAsync);

    /// <summary>Imports two files, of which the second may be invalid, and returns their keys.</summary>
    public static async Task<List<long>> ImportAsync(SimWorld world, SimClient client, int number, bool fails)
    {
        var files = (SimFiles)world.Options.ImportFiles!;
        var request = new ImportRequest { CollectionName = Collection, Files = { $"{number}/0.json", $"{number}/1.json" } };
        files.Write(request.Files[0], number, file: 0, rows: 10, isWrong: false);
        files.Write(request.Files[1], number, file: 1, rows: 10, isWrong: fails);
        await ImportRun.ImportAsync(world, new Random(number), client, request, fails);
        return [.. files.KeysOf(number).Distinct()];
    }

    private async Task StoryAsync()
    {
        world.IsDamaged = true;
        world.WhileDown = _ =>
        {
            var resumed = (_resume = new()).Task;
            _down.SetResult();
            return resumed;
        };
        world.Kill();
        await _down.Task;
        await moment.Stored.RestoreAsync(world, replaced: new([]));
        await world.DelayAsync(TimeSpan.FromMinutes(2)); // The clock passes all timestamps of the copies.
        var works = await LiveAsync() && await LiveAsync();
        Happened.Shared.Add(works ? Served : Rejected);
        if (!works && moment.MustServe)
        {
            await AcceptLateMarkAsync();
            Require(await LiveAsync() && await LiveAsync(), "the server does not work");
        }

        if (!works && world.Options.Deployment == Deployment.Folder)
        {
            await RepairAsync();
            _importsNext = moment.Loss is not null;
            Require(await LiveAsync() && await LiveAsync(), "the server does not work after a repair");
            Happened.Shared.Add(Repaired);
        }
    }

    /// <summary>Runs the server once, and returns whether it served writes and reads.</summary>
    private async Task<bool> LiveAsync()
    {
        _down = new();
        _resume.SetResult();
        var started = world.ClusterAsync();
        var works = await Task.WhenAny(started, _down.Task) == started && await UseAsync(await started);
        world.Kill();
        await _down.Task;
        return works;
    }

    private async Task<bool> UseAsync(SimCluster cluster)
    {
        var isWritten = await TryInsertAsync();
        if (!isWritten)
        {
            await world.DelayAsync(TimeSpan.FromSeconds(3)); // A long replay causes backpressure until its rows are flushed.
            isWritten = !_down.Task.IsCompleted && await TryInsertAsync();
        }

        if (isWritten && _importsNext)
        {
            _importsNext = false; // It must not reuse the part of an import that the repair has undone.
            _written.UnionWith(await ImportAsync(world, _client, number: 200, fails: false));
        }

        await (isWritten ? _client.FlushAsync(_model) : Task.CompletedTask);
        await world.DelayAsync(TimeSpan.FromSeconds(3));
        var query = Wire.Query(Collection, "id >= 0", ConsistencyLevel.Strong, 0, count: false);
        var reply = await _client.CallAsync(cluster, "query", false, (service, call) => service.Query(query, call), m => m.Status);
        world.Log.Add($"query: {reply.Why}");
        if (reply is not { IsOk: true, Message: { } answer })
        {
            return false;
        }

        var found = _model.RowsOf(answer.FieldsData).ConvertAll(row => row.Key);
        var lost = _written.Concat(_accepted < Consent.DataLoss ? moment.Live : []).Except(found).ToList();
        var revived = found.Intersect(_accepted < Consent.Undelete ? moment.Deleted : []).ToList();
        Require(lost.Count + revived.Count == 0, $"lost [{string.Join(' ', lost)}], revived [{string.Join(' ', revived)}]");
        return isWritten;
    }

    private async Task<bool> TryInsertAsync()
    {
        var keys = Enumerable.Range(0, 12).Select(_ => _next++).ToList();
        var isWritten = (await _client.WriteAsync(_model, "insert", [.. keys.Select(key => (key, (long?)key))])).IsOk;
        _written.UnionWith(isWritten ? keys : []);
        return isWritten;
    }

    /// <summary>A progress mark that was in flight during a rollback needs <c>repair metadata</c>, which must lose nothing.</summary>
    private async Task AcceptLateMarkAsync()
    {
        var (objects, time) = (world.Objects, world.Director.Time);
        var journal = new BucketJournal(objects, BucketJournal.ServerPrefix, time);
        var source = new RepairSource(await journal.RangeAsync("", default), objects, Folder: null,
            known => new LogInspector(objects, _ => new(known), world.Options.Woodpecker, time, LogConsumers.ConsumedOf));
        var marks = await ProgressMark.ListAsync(objects, [], default);
        Require(ProgressMark.FindUnreached(marks, ProgressMark.In(source.Metadata)) is not null, "the server fails without a late mark");
        var steps = await new MetadataRepair(source).PlanAsync(default);
        steps.ForEach(step => Require(step.Needs <= Consent.Change, $"the repair is not lossless: {step.Text}"));
        await using var meta = await BucketMetaStore.OpenAsync(journal, new("repair", Nonce: "0"), time, default);
        await RepairStep.ApplyAsync(steps, meta, objects, default);
    }

    /// <summary>Runs <c>repair metadata</c>, <c>log</c> and <c>segments</c>, and accepts what they ask for.</summary>
    private async Task RepairAsync()
    {
        var disk = world.Mount();
        var objects = await LocalObjectStore.OpenAsync(disk, "objects", default);
        var plan = await new MetadataRepair(await ReadAsync()).PlanAsync(default);
        RequireLossNamed([.. plan.Where(step => step.Needs == Consent.DataLoss).Select(step => step.Text.Split(' '))]);
        await ApplyAsync(plan);
        var source = await ReadAsync();
        var repair = new LogRepair(source.Logs, _ => new(source.Metadata), disk);
        foreach (var loss in await repair.FindAsync(name: null, default).ToListAsync())
        {
            world.Log.Add($"repair log: {string.Join("; ", loss.Problems)}; {loss.Refusal}");
            Accept(loss.Entries.Any(lost => lost.Collections.Count > 0) ? Consent.Undelete : Consent.Change);
            await repair.RepairAsync(loss, default).ToListAsync();
        }

        await ApplyAsync(await new SegmentRepair(await ReadAsync()).PlanAsync(default));

        async Task<RepairSource> ReadAsync() => new(
            await EmbeddedMetaReader.ReadAsync(disk, "meta", default) ?? throw new InvalidDataException("no metadata"), objects, disk,
            known => new LogInspector(disk, _ => new(known), LogConsumers.ConsumedOf));

        async Task ApplyAsync(List<RepairStep> steps)
        {
            steps.ForEach(step => world.Log.Add($"repair: {step.Text}"));
            steps.ForEach(step => Accept(step.Needs));
            Require(_accepted < Consent.Impossible, $"there is no repair: {steps.FirstOrDefault()?.Text}");
            await using var meta = await EmbeddedMetaStore.OpenAsync(disk, "meta", world.Director.Time, world.Options.Meta, default);
            await RepairStep.ApplyAsync(steps, meta, objects, default);
        }
    }

    /// <summary>Unless the plan reports a gap in a log, it names exactly the rows and collections that the metadata lacks.</summary>
    private void RequireLossNamed(List<string[]> lines)
    {
        if (moment.Loss is not var (rows, collections) || lines.Exists(words => words[^1] == "afterwards"))
        {
            return;
        }

        var namedRows = lines.Sum(words => words is ["LOST", "up", "to", var count, ..] && int.TryParse(count, out var n) ? n : 0);
        var named = lines.Where(words => words[1] == "collection").Select(words => words[2].Trim('\'')).ToList();
        Require(namedRows == rows && collections.SetEquals(named),
            $"the repair names {namedRows} rows and [{string.Join(' ', named)}], but loses {rows} and [{string.Join(' ', collections)}]");
        Happened.Shared.Add(rows > 0 ? ImportLost : named.Count > 0 ? CollectionLost : "a repair undid no import or collection");
    }

    private void Accept(Consent needed) => _accepted = needed > _accepted ? needed : _accepted;

    private void Require(bool holds, string seen)
    {
        if (!holds)
        {
            world.Violations.Add(Rule, $"{moment.Name}: {seen}");
        }
    }
}
