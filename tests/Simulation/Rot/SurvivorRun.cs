using MiniMilvus.Core.Errors;
using MiniMilvus.Host;
using MiniMilvus.Maintenance.Commands;
using MiniMilvus.Simulation.World;

namespace MiniMilvus.Simulation.Rot;

/// <summary>
/// Repairs or moves a deployment while one of its processes is only paused or cut off. That <see cref="Survivor"/> returns during the
/// command or after it, and clients continue to write. Only the rows that the command has announced may be missing, and a restart of all
/// processes must change nothing (D11).
/// </summary>
internal sealed class SurvivorRun(SimWorld world, RowHistory history, Random random)
{
    private const string Rule = "D11 a node that outlives a command is harmless";
    private const string Move = "move", ReturnedEarly = "a survivor returned during a command";

    private static readonly string[] s_commands = [RotOperator.Log, Move, RotOperator.Cut, RotOperator.Segments, RotOperator.Metadata];

    /// <summary>Longer than a lease, and than the delay of any request.</summary>
    private static readonly TimeSpan s_quiet = TimeSpan.FromSeconds(5);

    private readonly RotServer _server = new(world, history);
    private readonly RotOperator _operator = new(world);

    /// <summary>Twenty consecutive seeds cover each command in each deployment.</summary>
    private readonly string _command = s_commands[world.Seed / 4 % s_commands.Length];
    private StorageImage? _earlier;

    public static SeedReport Run(int seed)
    {
        var (history, options) = (new RowHistory(), new RotRun(seed).ChooseOptions());
        if (!options.IsCluster)
        {
            options = options with { OwnerRunsApart = true, QueryNodes = 1 }; // The folder's locks then have no effect.
        }

        var world = new SimWorld(seed, options with { Seams = history }) { IsDamaged = true, WhileDown = _ => Task.CompletedTask };
        return world.Play(new SurvivorRun(world, history, new Random((seed * 37) + 11)).StoryAsync, isSupervised: false);
    }

    public static IReadOnlyList<string> Required(int seeds) =>
        seeds < 20 ? [] : [ReturnedEarly, .. s_commands.Select(Outlived), Outlived(SimNode.NameOf(Roles.StreamingNode))];

    private static string Outlived(string subject) => $"a survivor's run was completed: {subject}";

    private async Task StoryAsync()
    {
        await FillAsync();
        var survivor = ChooseSurvivor();
        await StopOthersAsync(survivor);
        if (await TryCommandAsync(survivor))
        {
            await ContinueAsync(survivor);
            Happened.Shared.Add(Outlived(_command));
            Happened.Shared.Add(Outlived(SimNode.NameOf(survivor.Node.Role)));
        }

        survivor.Kill();
        world.Nodes.FindAll(node => node.Host is not null).ForEach(node => node.Kill());
    }

    private async Task FillAsync()
    {
        await _server.StartLogStoresAsync();
        await _server.StartAsync();
        foreach (var name in RotServer.Collections)
        {
            await _server.CreateAsync(name);
        }

        await WriteAsync(requests: 8);
        RequireServed(await _server.FlushAsync(RotServer.Collections));
        await world.DelayAsync(TimeSpan.FromSeconds(4)); // The logs are truncated.
        if (_command == RotOperator.Metadata)
        {
            await _server.StopAsync(kills: true);
            _earlier = await StorageImage.TakeAsync(world);
            await _server.StartAsync();
        }

        await WriteAsync(requests: 6);
    }

    /// <summary>A streaming node is the most dangerous one. Outside a cluster, the server itself is excluded by its lock.</summary>
    private Survivor ChooseSurvivor()
    {
        var running = world.Nodes.FindAll(n => n.Host is not null && n.Role != Roles.LogStore && int.IsPow2((int)n.Role));
        var node = random.Next(2) == 0 ? world.NodesOf(Roles.StreamingNode)[0] : running[random.Next(running.Count)];
        return new(world, node, isPaused: random.Next(2) == 0);
    }

    /// <summary>Unless the survivor is the client's own proxy, it vanishes in the middle of a write.</summary>
    private async Task StopOthersAsync(Survivor survivor)
    {
        var before = history.Copy();
        var write = survivor.Node == world.Front ? Task.CompletedTask : _server.WriteAsync(requests: 2);
        await world.DelayAsync(TimeSpan.FromMicroseconds(random.Next(1, 60_000)));
        survivor.Vanish();
        _server.Unmanaged = survivor.Node;
        await _server.StopAsync(kills: true);
        await write;
        await world.DelayAsync(s_quiet);
        if (_command is RotOperator.Log or RotOperator.Cut)
        {
            // No node may have read these writes, so the history cannot tell whether an announcement covers them.
            var (was, now) = (before.Rows.Values.SelectMany(rows => rows).ToList(), history.Rows.Values.SelectMany(rows => rows).ToList());
            history.Uncertain.UnionWith(was.Except(now).Concat(now.Except(was)).Select(row => row.Key));
        }
    }

    /// <summary>Returns false if the deployment has no damage for this repair, or if the repair rightly declines.</summary>
    private async Task<bool> TryCommandAsync(Survivor survivor)
    {
        var shown = _command == Move ? null : await DamageAndPlanAsync(survivor);
        if (_command != Move && shown is null)
        {
            return false;
        }

        // A coordinator that returns before the command owns the metadata is a running server, which the command rejects.
        var command = _command == Move ? MoveAsync() : _operator.RepairAsync(_command, accepts: true);
        var pause = TimeSpan.FromMilliseconds(random.Next(1, 1 << random.Next(4, 12)));
        if (survivor.Node.Role != Roles.Coordinator && await Task.WhenAny(command, world.DelayAsync(pause)) != command)
        {
            Happened.Shared.Add(ReturnedEarly);
            survivor.Return();
        }

        var applied = await command;
        Require(applied.Code == 0 ? null : $"the command fails with {applied}");

        // Unless the survivor has written since, the plan that the operator saw must cover every loss.
        (survivor.HasReturned ? applied : shown ?? applied).Lines.ForEach(history.Announce);
        return applied.Code == 0;
    }

    private async Task<Printed?> DamageAndPlanAsync(Survivor survivor)
    {
        var possible = Damage.FindAll(await StorageImage.TakeAsync(world), _earlier, random);
        string[] kinds = _command switch
        {
            RotOperator.Metadata => [Damage.OldMetadata],
            RotOperator.Segments => [FileKinds.Column, FileKinds.SmallSegment],
            _ => ["a block of a log", "a block of a log, on all replicas", "a block of a sealed copy"],
        };
        if (kinds.SelectMany(kind => possible[kind]).ToList() is not [_, ..] choices)
        {
            return null;
        }

        var damage = choices[random.Next(choices.Count)]();
        world.Log.Add($"DAMAGE {damage}");
        await (damage.Kind == Damage.OldMetadata ? StorageImage.ClearEtcdAsync(world) : Task.CompletedTask);
        await StorageImage.WriteAsync(world, damage.Files);

        var before = await StorageImage.TakeAsync(world);
        var shown = await _operator.RepairAsync(_command, accepts: false);
        var after = await StorageImage.TakeAsync(world);
        var changed = before.Files.Keys.Union(after.Files.Keys)
            .Where(path => !before.Files.GetValueOrDefault(path).AsSpan().SequenceEqual(after.Files.GetValueOrDefault(path)));
        Require(survivor.IsPaused && changed.Any() ? $"a plan has changed {string.Join(", ", changed)}" : null);
        return shown.Code == 1 && !shown.Says("UNSOUND") ? shown : null;
    }

    private async Task<Printed> MoveAsync()
    {
        var target = world.Options.Deployment == Deployment.Bucket ? MetaType.Etcd : MetaType.Bucket;
        var mover = new SimOperator(world, Move);
        mover.Options = mover.Options with { Minio = mover.Options.Minio with { BucketName = "target" } };
        try
        {
            await mover.RunAsync(command => MoveVerb.RunAsync(command, target, default));
        }
        catch (MiniMilvusException e)
        {
            return new(3, [e.Message]);
        }

        world.Reconfigure = options => options with { StorageType = StorageType.Remote, MetaType = target };
        return new(0, mover.Output);
    }

    private async Task ContinueAsync(Survivor survivor)
    {
        // A cluster can first replace the survivor, which then returns to find its work taken.
        var spare = world.NodesOf(survivor.Node.Role).ElementAtOrDefault(1);
        if (spare is not null && !survivor.HasReturned && survivor.Node != world.Front && random.Next(2) == 0)
        {
            spare.Start();
            await _server.StartAsync();
            await WriteAfterCommandAsync();
            survivor.Return();
        }
        else
        {
            survivor.Return();
            await _server.StartAsync();
            await world.DelayAsync(survivor.Node == world.Front ? 2 * s_quiet : TimeSpan.Zero); // A client needs the proxy's port.
        }

        await WriteAfterCommandAsync();
        RequireServed(await _server.FlushAsync(RotServer.Collections.Where(_ => random.Next(2) == 0).ToList()));
        await WriteAsync(requests: 3);

        survivor.Kill();
        world.Nodes.FindAll(node => node == spare && node.Host is not null).ForEach(node => node.Kill());
        _server.Unmanaged = null;
        await _server.StopAsync(kills: true);
        await _server.StartAsync();
        await WriteAsync(requests: 1);
    }

    /// <summary>What the first read returns must stay: the announcements excuse no later change.</summary>
    private async Task WriteAfterCommandAsync()
    {
        history.Settle(await ReadAsync());
        await WriteAsync(requests: 3);
    }

    private async Task WriteAsync(int requests)
    {
        RequireServed(await _server.WriteAsync(requests));
        await ReadAsync();
    }

    private async Task<Dictionary<string, Dictionary<long, long>>> ReadAsync()
    {
        var served = await _server.ReadAsync();
        RequireServed(served.Count == history.Rows.Count);
        foreach (var (name, rows) in served)
        {
            Require(history.FindUnannounced(name, rows));
        }

        return served;
    }

    private void RequireServed(bool isServed)
    {
        if (!isServed)
        {
            throw new TimeoutException($"{Rule}: {_command}: {_server.Failure}");
        }
    }

    private void Require(string? violation)
    {
        if (violation is not null)
        {
            world.Violations.Add(Rule, $"{_command}: {violation}");
        }
    }
}
