using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Rows;
using MiniMilvus.Maintenance.Backups;
using MiniMilvus.Maintenance.Commands;
using MiniMilvus.Maintenance.Repair;
using MiniMilvus.Simulation.World;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Simulation.Rot;

/// <summary>The exit code and output of a command. An error is the last line.</summary>
internal sealed record Printed(int Code, List<string> Lines)
{
    public bool Says(string text) => Lines.Exists(line => line.Contains(text));

    public override string ToString() => $"exit code {Code}: {string.Join(" | ", Lines)}";
}

/// <summary>Runs <c>verify</c>, the repairs and <c>backup --all</c> as the command line does.</summary>
internal sealed class RotOperator(SimWorld world)
{
    public const string Metadata = "metadata", Log = "log", Cut = "log --cut", Segments = "segments";

    private readonly SimOperator _operator = new(world);

    public Task<Printed> VerifyAsync() => RunAsync("verify", command => VerifyVerb.RunAsync(command, againstLog: true, default));

    public Task<Printed> RepairAsync(string what, bool accepts) => RunAsync($"repair {what}{(accepts ? ", accepted" : "")}", command =>
    {
        RepairPlanVerb? verb = what switch
        {
            Metadata => new(source => new MetadataRepair(source).PlanAsync(default), AcceptsOldMetadata: true),
            Segments => new(source => new SegmentRepair(source).PlanAsync(default)),
            _ => null,
        };
        return verb?.RunAsync(command, accepts ? Consent.Undelete : Consent.None, default)
            ?? RepairVerb.RunAsync(command, name: null, accepts, default, cuts: what == Cut);
    });

    /// <summary>Returns the rows of each collection that was saved without a gap. A backup that fails has saved none.</summary>
    public async Task<(Printed Result, Dictionary<string, Dictionary<long, long>> Saved)> BackupAsync()
    {
        var (stores, saved) = (new Dictionary<CollectionId, IObjectStore>(), new Dictionary<string, Dictionary<long, long>>());
        var result = await RunAsync("backup --all", async command =>
        {
            using var connections = command.Connect();
            using var deployment = await command.OpenAsync(connections, default);
            var (manifest, isComplete) = await DeploymentBackup.WriteAsync(
                deployment, new MemoryObjectStore(), id => new(stores[id] = new MemoryObjectStore()), _ => Task.CompletedTask,
                command.Time, default);
            foreach (var id in manifest.Collections)
            {
                var backup = await BackupReader.OpenAsync(stores[id], default);
                if (!backup.Manifest.Gaps.IsEmpty)
                {
                    continue;
                }

                var rows = saved[backup.Manifest.Collection.Name] = [];
                await foreach (var batch in backup.RowsAsync(backup.Manifest.Segments, 1 << 20, default))
                {
                    // After an undelete, a key can have several rows. The last is the newest, which queries return.
                    var values = batch.Find(new(batch.PrimaryKeyColumn.Field.Value + 1))!;
                    Enumerable.Range(0, batch.Count).ToList().ForEach(i => rows[batch.KeyAt(i).Number] = RowBatch.KeyOf(values, i).Number);
                }
            }

            await command.Output.WriteLineAsync($"gaps: {string.Join("; ", manifest.Gaps)}");
            return isComplete ? 0 : 1;
        });
        return (result, saved);
    }

    private async Task<Printed> RunAsync(string name, Func<CommandContext, Task<int>> command)
    {
        world.Log.Add($"$ minimilvus {name}");
        try
        {
            return new(await _operator.RunAsync(command), _operator.Output);
        }
        catch (MiniMilvusException e) when (e.Kind != ErrorKind.Internal)
        {
            world.Log.Add($"{name} fails: {e.Message}");
            return new(3, [.. _operator.Output, e.Message]);
        }
    }
}
