using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Deployment;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Storage.Progress;

namespace MiniMilvus.Maintenance;

/// <summary>
/// Reads a deployment's metadata without owning it: from etcd, a running coordinator, a folder or the bucket. In a diagnosis, the first
/// failure is reported once and ends further reads. For any other command, each failure is an error.
/// </summary>
public sealed class MetadataView
{
    private readonly MetadataSource _source;
    private readonly IObjectStore _objects;
    private readonly TextWriter? _notes;
    private readonly TimeProvider _time;

    internal MetadataView(MetadataSource source, IObjectStore objects, TextWriter? notes, TimeProvider time) =>
        (_source, _objects, _notes, _time) = (source, objects, notes, time);

    /// <summary>For messages.</summary>
    public string Place => _source.Place;

    /// <summary>Another place that was searched in vain, because the settings name none.</summary>
    internal string? AlsoSearched { get; init; }

    /// <inheritdoc cref="MetadataSource.Journal"/>
    internal BucketJournal? Journal => _source.Journal;

    /// <summary>What is damaged; null when it was read.</summary>
    public string? Damage { get; private set; }

    /// <summary>What could not be reached: expected and found; null when it was.</summary>
    public string? Unreachable { get; private set; }

    /// <summary>Returns all keys, or null if they cannot be read. Throws Invalid if the metadata has moved elsewhere.</summary>
    public async ValueTask<MetaRange?> ReadAsync(CancellationToken ct)
    {
        if (_notes is not null && (Damage is not null || Unreachable is not null))
        {
            return null;
        }

        (Damage, Unreachable) = (null, null);
        try
        {
            var (found, hint) = (await _source.ReadAsync(ct), "");
            var known = found is null ? null : DeploymentMark.Find(found);
            if (known is null or { IsInactive: true }
                && MetadataMove.FindProblem((await DeploymentMark.FindAsync(_objects, ct))?.Move, known?.Move) is { } moved)
            {
                hint = known is null ? $"; {moved}" : throw MiniMilvusException.Invalid(moved);
            }

            if (found is not null)
            {
                return found;
            }

            var places = AlsoSearched is null ? Place : $"{AlsoSearched} or {Place}";
            Unreachable = $"expected a metadata store in {places}, found none{hint}";
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Corrupted)
        {
            Damage = $"metadata in {Place}: {e.Message}";
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Unavailable)
        {
            Unreachable = $"expected a response from {Place}, found: {e.Message}";
        }

        if (_notes is null)
        {
            throw Damage is null ? MiniMilvusException.Unavailable($"metadata: {Unreachable}") : MiniMilvusException.Corrupted(Damage);
        }

        await _notes.WriteLineAsync(
            $"metadata: {Damage ?? Unreachable}; the output below is based on the log and segment files alone");
        return null;
    }

    /// <summary>
    /// Names the live owner of the <see cref="Journal"/>, or returns null. For a process on another machine, it waits for a heartbeat.
    /// </summary>
    internal async Task<string?> FindBucketOwnerAsync(CancellationToken ct)
    {
        var (first, began) = (Journal?.Number, _time.GetTimestamp());
        while (Journal?.Newest is { IsOwned: true } newest && BucketOwner.ProcessOf(newest.Owner) is var process
            && ProcessMark.IsAlive(process) && _time.GetElapsedTime(began) < BucketOwner.TakeoverDelay)
        {
            if (newest.Number > first || ProcessMark.IsRunning(process))
            {
                return ProcessMark.Describe(process);
            }

            await Task.Delay(BucketOwner.HeartbeatInterval / 8, _time, ct);
            await Journal.CatchUpAsync(ct);
        }

        return null;
    }
}
