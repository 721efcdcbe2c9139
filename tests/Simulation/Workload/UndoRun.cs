using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Simulation.Model;
using MiniMilvus.Simulation.World;
using RetentionPeriod = MiniMilvus.Core.Catalog.RetentionPeriod;
using Timestamp = MiniMilvus.Core.Time.Timestamp;

namespace MiniMilvus.Simulation.Workload;

/// <summary>
/// Records the state of a collection after each step, and forks at that moment late in its retention period, when compaction and garbage
/// collection have had their chance (F5).
/// </summary>
internal sealed class UndoRun(SimWorld world, SimClient client, Random random)
{
    private const string Name = "source";
    private const string Rule = "F5 every moment of the retention period can be forked exactly";

    private static readonly TimeSpan s_retention = TimeSpan.FromSeconds(24);
    private static readonly TimeSpan s_forkAge = TimeSpan.FromSeconds(16);

    private readonly CollectionEditor _editor = new(world, client, random, Name) { Retention = s_retention };
    private readonly List<(Timestamp At, CollectionState State)> _moments = [];
    private int _forks;
    private bool _hasEnded;

    public static SeedReport Run(int seed)
    {
        var world = new SimWorld(seed, ImportRun.Options(new SimFiles()) with { StepsClock = false });
        var client = new SimClient(world, new Random(seed), "undoer");
        return world.Play(new UndoRun(world, client, new Random((seed * 19) + 7)).StoryAsync);
    }

    private async Task StoryAsync()
    {
        await _editor.CreateAsync();
        var crashing = CrashAsync();
        Edit[] round =
            [.. Enum.GetValues<Edit>().Where(e => e <= Edit.Compact), Edit.Upsert, Edit.Upsert, Edit.Upsert, Edit.Delete, Edit.Import];
        // The first half removes no partition, so that its rows and imports outlive the retention period.
        Edit[] calm = [.. round.Concat(round).Where(s => s is not (Edit.DropPartition or Edit.Truncate or Edit.SetTimeToLive))];
        Edit[] rough = [.. round, Edit.DropPartition, Edit.SetTimeToLive];
        random.Shuffle(calm);
        random.Shuffle(rough);
        Edit[] steps = [.. calm, Edit.SetTimeToLive, Edit.Compact, .. rough];
        for (var (step, forked) = (0, 0); forked < steps.Length && !world.Violations.Any; step++)
        {
            if (step < steps.Length)
            {
                _moments.Add((await _editor.ApplyAsync(steps[step]), _editor.State));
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
        await _editor.SetAsync(Name, RetentionPeriod.Property, 3600);
        foreach (var moment in _moments)
        {
            await ForkAsync(moment, TimeSpan.Zero);
        }
    }

    /// <param name="promised">The fork may be rejected only if the moment is older than this.</param>
    private async Task ForkAsync((Timestamp At, CollectionState State) moment, TimeSpan promised)
    {
        var (fork, rejection) = ($"fork{++_editor.LastId}", default(string));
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
        var found = await _editor.ReadAsync(fork);
        var difference = found.Difference(moment.State.Partitions, moment.State.TimeToLive)
            ?? CollectionContent.Difference(moment.State.Expected(found, await NowAsync()), found.Rows);
        Require(difference is null, $"{fork}: {difference}");
        await client.UntilOkAsync("drop", (s, c) => s.DropCollection(new DropCollectionRequest { CollectionName = fork }, c));
    }

    private Task<Timestamp> NowAsync() => _editor.NowAsync();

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
}
