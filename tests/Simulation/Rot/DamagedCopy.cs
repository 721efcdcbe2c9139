using MiniMilvus.Simulation.World;
using MiniMilvus.Storage.Catalog;
using Rows = System.Collections.Generic.Dictionary<string, System.Collections.Generic.Dictionary<long, long>>;

namespace MiniMilvus.Simulation.Rot;

/// <summary>A stopped deployment, and the rows that it holds.</summary>
/// <param name="Repaired">The damage of an earlier round. Its bytes stay until a server deletes the replaced blocks.</param>
internal sealed record Original(StorageImage Image, RowHistory History, SimOptions Options, Damage? Repaired = null);

/// <summary>
/// A world on a damaged copy. A server is the judge: <c>verify</c>, the repairs and a backup must agree with what it can serve (D9).
/// </summary>
internal sealed class DamagedCopy
{
    public const string Tolerated = "a server tolerated damage", Rejected = "damage kept a server from working";
    public const string TornTail = "damage passed as a torn tail", PartialBackup = "a backup saved the undamaged collections";
    public const string RowsLost = "a repair lost announced rows", TimeToLiveReturned = "a repair brought back a time to live";

    public const string FoundBySearch = "a search found a damaged block of an index";
    private const string Searches = "Q19 a damaged index changes no answer";
    private const string Verifies = "D9 verify passes only if a server works", Silent = "D9 a server never hides a loss";
    private const string Advises = "D9 a destructive repair is the last resort", Repairs = "D9 a repair loses only what it announces";
    private const string Recovers = "D9 the advised repairs restore the service", Saves = "D9 a backup saves what a server can read";
    private const string Derives = "D9 damage to derived data loses no row";

    private readonly Original _original;
    private readonly Damage _damage;
    private readonly bool _restartsStores;
    private readonly SimWorld _world;
    private readonly RowHistory _history;
    private readonly RotServer _server;
    private readonly RotOperator _operator;

    /// <param name="restartsStores">Whether the log stores start on the damage, rather than suffer it while they run.</param>
    public DamagedCopy(int seed, Original original, Damage damage, bool restartsStores)
    {
        (_original, _damage, _restartsStores, _history) = (original, damage, restartsStores, original.History.Copy());
        _world = new(seed, original.Options with { Seams = _history }) { IsDamaged = true, WhileDown = _ => Task.CompletedTask };
        (_server, _operator) = (new(_world, _history), new(_world));
    }

    /// <summary>What a server returned before any repair.</summary>
    public Rows Served { get; private set; } = [];

    public bool NeedsRepair { get; private set; }

    /// <summary>The storage after a repair of the log, before and after a server has used it.</summary>
    public List<Original> Repaired { get; } = [];

    /// <summary>After an earlier round, the remains of its damage may still cost rows.</summary>
    private bool MustLoseNothing => _damage.IsDerived && _original.Repaired is null;

    public static string RepairedBy(string repair) => $"damage was repaired by `repair {repair}`";

    /// <summary>Runs the commands that only read, and then a server.</summary>
    /// <param name="repairs">Whether to repair afterwards, as an operator does who has tried the server first.</param>
    public SeedReport Examine(bool repairs) => Play(async verified =>
    {
        var (backup, saved) = await _operator.BackupAsync();
        var plans = new List<string>();
        foreach (var repair in (string[])[RotOperator.Metadata, RotOperator.Log, RotOperator.Cut, RotOperator.Segments])
        {
            plans.AddRange((await _operator.RepairAsync(repair, accepts: false)).Lines);
        }

        if (MustLoseNothing)
        {
            // Without an announcement or a gap, the other checks require every row.
            Require(Derives, plans.Find(RowHistory.IsDestructive));
            Require(Derives, backup.Code == 0 ? null : $"the backup is incomplete; {backup}");
        }

        var expected = _history.Copy();
        await _server.StartAsync();
        Served = await _server.ReadAsync();
        Served.ToList().ForEach(rows => Require(Silent, _history.FindUnannounced(rows.Key, rows.Value)));
        var isWhole = Served.Count == expected.Rows.Count && Served.All(c => c.Value.ToHashSet().SetEquals(expected.Rows[c.Key]));
        if (FileKinds.IsIndex(_damage.Kind))
        {
            await SearchAsync(Served);
        }

        var works = await UseAsync(Served);
        if (!works && _damage.Collection is not null && Served.Count == expected.Rows.Count)
        {
            // A cold index holds the vectors too, so reads can succeed until the damaged column is loaded.
            Served = Served.IntersectBy((await _server.ReadAsync()).Keys, rows => rows.Key).ToDictionary();
        }

        if (works && FileKinds.IsOfSegment(_damage.Kind) && (await _operator.VerifyAsync()).Says("DAMAGED"))
        {
            // These reads did not need the damaged column. A load or a compaction would, and so does a repair.
            (works, Served) = (false, Served.Where(rows => _history.Ids[rows.Key] != _damage.Collection).ToDictionary());
        }

        Happened.Shared.Add(!works ? Rejected : isWhole ? Tolerated : TornTail);
        Require(Verifies, verified.Code == 0 && !works ? $"{_server.Failure}; verify: {verified}" : null);
        Require(Advises, works && isWhole ? plans.Find(RowHistory.IsDestructive) : null);

        CheckBackup(backup, saved, expected, works);
        NeedsRepair = !works || verified.Says("`minimilvus repair");
        if (NeedsRepair && repairs)
        {
            await _server.StopAsync(kills: _world.Random.Next(2) == 0);
            await RepairAsync(await _operator.VerifyAsync(), Served);
        }
    });

    /// <summary>Repairs before any server has seen the damage.</summary>
    /// <param name="served">What a server returned on another copy.</param>
    public SeedReport Repair(Rows served) => Play(verified => RepairAsync(verified, served));

    private SeedReport Play(Func<Printed, Task> story) => _world.Play(async () =>
    {
        _world.Log.Add($"DAMAGE {_damage}");
        var isEarly = _restartsStores && _damage.IsOnLogStores;
        var lost = _damage.Files.Where(file => isEarly && file.Bytes is null).Select(file => file.Path);
        await _original.Image.RestoreAsync(_world, new(_original.Image.Files.ExceptBy(lost, file => file.Key)));
        await StorageImage.WriteAsync(_world, _damage.Files.Where(file => isEarly && file.Bytes is not null));
        await _server.StartLogStoresAsync();
        await (_damage.IsOnLogStores && !isEarly ? _operator.VerifyAsync() : Task.CompletedTask); // The stores open their replicas.
        await (_damage.Kind == Damage.OldMetadata ? StorageImage.ClearEtcdAsync(_world) : Task.CompletedTask);
        await StorageImage.WriteAsync(_world, isEarly ? [] : _damage.Files);
        var verified = await _operator.VerifyAsync();

        // An unconfirmed end of a log that is lost leaves no trace. On a disk that recovers, a damaged one looks like a torn write (W16).
        var isTorn = _world.Options.Deployment == Deployment.Folder ? !verified.Says(" 0 torn tails") : isEarly;
        if (!MustLoseNothing && _damage.UnconfirmedFrom is { } first && (_damage.IsLoss || isTorn))
        {
            _history.AllowLoss(change => change.Log == _damage.Log && change.Tick >= first);
        }

        await story(verified);
        _world.Nodes.FindAll(node => node.Host is not null).ForEach(node => node.Kill());
    }, isSupervised: false);

    private async Task SearchAsync(Rows served)
    {
        foreach (var (name, rows) in served)
        {
            Require(Searches, await _server.SearchAsync(name, rows));
        }

        Count(FoundBySearch, _world.Log.Lines.Any(line => line.Contains("cannot be read") && line.Contains("for the block at byte")));
    }

    private void CheckBackup(Printed backup, Rows saved, RowHistory expected, bool serverWorks)
    {
        var isComplete = backup.Code == 0;
        var missing = CatalogSnapshot.Of(_original.Image.Metadata).Collections.Values
            .Where(c => !saved.ContainsKey(c.Name) && (isComplete || !(_damage.Touches(c) || _original.Repaired?.Touches(c) == true)));
        Require(Saves, missing.Any() ? $"the backup lacks {string.Join(", ", missing.Select(c => c.Name))}; {backup}" : null);

        Require(Saves, serverWorks && !isComplete ? $"a server works, but the backup is incomplete; {backup}" : null);
        Require(Saves, isComplete && _damage.IsOfMetadata && Served.Count == 0 ? "the backup of rejected metadata is complete" : null);
        saved.ToList().ForEach(rows => Require(Saves, expected.FindUnannounced(rows.Key, rows.Value)));
        Count(PartialBackup, !isComplete && saved.Count > 0);
    }

    /// <summary>Returns whether a server that has returned these rows has all collections, and accepts and flushes writes.</summary>
    private async Task<bool> UseAsync(Rows served)
    {
        if (served.Count < _history.Rows.Count)
        {
            return false;
        }

        _history.Settle(served);
        if (!await _server.WriteAsync(requests: 0) || !await _server.FlushAsync(served.Keys) || !await _server.WriteAsync(requests: 2))
        {
            return false;
        }

        var again = await _server.ReadAsync();
        again.ToList().ForEach(rows => Require(Silent, _history.FindUnannounced(rows.Key, rows.Value)));
        return again.Count == served.Count;
    }

    private async Task RepairAsync(Printed verified, Rows servable)
    {
        // No command advises a cut. An operator chooses it to keep a prefix of the log, at the price of intact rows.
        var cuts = servable.Count < RotServer.Collections.Length && _world.Random.Next(3) == 0;
        var (applied, announced) = (new List<string>(), new List<string>());
        for (var pass = 0; pass < 3 && verified.Says("`minimilvus repair"); pass++)
        {
            var count = applied.Count;
            foreach (var repair in (string[])[RotOperator.Metadata, RotOperator.Log, RotOperator.Segments])
            {
                // The others reject metadata that needs a repair.
                if (verified.Says($"`minimilvus repair {repair}`") && !applied.Contains(repair)
                    && await ApplyAsync(cuts && repair == RotOperator.Log ? RotOperator.Cut : repair))
                {
                    break;
                }
            }

            verified = applied.Count > count ? await _operator.VerifyAsync() : verified;
        }

        if (_damage.IsOfMetadata && !applied.Contains(RotOperator.Metadata) && servable.Count == 0 && verified.Code != 0)
        {
            Happened.Shared.Add("damaged metadata had no repair"); // The manual's remedy is a copy or a backup.
            return;
        }

        var repairsLog = applied.Contains(RotOperator.Log) || applied.Contains(RotOperator.Cut);
        Require(Recovers, repairsLog && verified.Says("`minimilvus repair log`") ? $"verify advises the repair again; {verified}" : null);
        var context = $"after [{string.Join(", ", applied)}], verify: {verified}";
        await ServeRepairedAsync(applied.Contains(RotOperator.Cut) ? [] : servable, announced, repairsLog, context);
        applied.ForEach(repair => Happened.Shared.Add(RepairedBy(repair)));

        async Task<bool> ApplyAsync(string repair)
        {
            var plan = await _operator.RepairAsync(repair, accepts: false);
            var isDone = plan.Code == 1 && (await _operator.RepairAsync(repair, accepts: true)).Code == 0;
            applied.AddRange(isDone ? [repair] : []);
            announced.AddRange(isDone ? plan.Lines : []);
            return isDone;
        }
    }

    private async Task ServeRepairedAsync(Rows servable, List<string> announced, bool repairsLog, string context)
    {
        Require(Derives, MustLoseNothing ? announced.Find(RowHistory.IsDestructive) : null);
        announced.ForEach(_history.Announce);
        var (image, failures) = (repairsLog ? await StorageImage.TakeAsync(_world) : null, CompactionFailures());
        await _server.StartAsync();
        var served = await _server.ReadAsync();
        foreach (var name in RotServer.Collections.Where(name => announced.Exists(line => line.StartsWith($"LOST collection '{name}'"))))
        {
            _ = (_history.Ids.Remove(name), _history.Rows.Remove(name));
        }

        var said = string.Join(" | ", announced);
        foreach (var (name, rows) in served)
        {
            var gone = servable.GetValueOrDefault(name, []).Except(rows).Where(row => _history.Rows[name].Contains(row)).ToList();
            Require(Repairs, _history.FindUnannounced(name, rows) is { } wrong ? $"{wrong}; announced: {said}" : null);
            Require(Repairs, gone.Count > 0 ? $"{gone.Count} rows of {name} were served before; announced: {said}" : null);
            var expires = _damage.Kind == Damage.OldMetadata && await _server.HasTimeToLiveAsync(name);
            Require(Repairs, expires && !said.Contains($"LOST rows of '{name}' older") ? $"{name} expires again; announced: {said}" : null);
            Count(TimeToLiveReturned, expires);
            Count(RowsLost, _history.Rows[name].Except(rows).Any());
        }

        if (MustLoseNothing && _damage.Collection is not null)
        {
            await SearchAsync(served);
        }

        _history.Settle(served);
        var unused = _history.Copy();
        var works = await UseAsync(served);
        Require(Recovers, works ? null : $"{_server.Failure}; {context}");
        if (image is not null && works)
        {
            Require(Recovers, CompactionFailures() > failures && _original.Repaired is null ? "log compaction fails" : null);
            await _server.StopAsync(kills: true);
            Repaired.Add(new(image, unused, _original.Options, _damage));
            Repaired.Add(new(await StorageImage.TakeAsync(_world), _history, _original.Options, _damage));
        }

        static long CompactionFailures() => Happened.Shared.Counts.GetValueOrDefault(Happened.LogCompactionFailed);
    }

    private static void Count(string what, bool hasHappened)
    {
        if (hasHappened)
        {
            Happened.Shared.Add(what);
        }
    }

    private void Require(string rule, string? violation)
    {
        if (violation is not null)
        {
            _world.Violations.Add(rule, $"{_damage}{(_damage.IsOnLogStores && _restartsStores ? ", restarted" : "")}: {violation}");
        }
    }
}
