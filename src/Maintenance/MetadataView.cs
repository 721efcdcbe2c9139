using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Deployment;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Etcd;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Storage.Progress;

namespace MiniMilvus.Maintenance;

/// <summary>
/// Reads a deployment's metadata without owning it: from etcd, a running coordinator, a folder or the bucket. In a diagnosis, the first
/// failure is reported once and ends further reads. For any other command, each failure is an error.
/// </summary>
public sealed class MetadataView : IDisposable
{
    private static readonly TimeSpan AnswerTime = TimeSpan.FromSeconds(5);
    private readonly TextWriter? _notes;
    private readonly TimeProvider _time;
    private readonly Func<CancellationToken, ValueTask<MetaRange?>> _read;
    private readonly IObjectStore _objects;
    private EtcdMetaStore? _etcd;

    internal MetadataView(
        DeploymentOptions options, IProcessConnections connections, IDisk? folder, IObjectStore? bucket, IMetaStore? sharedEtcd,
        TextWriter? notes, TimeProvider time)
    {
        (_notes, _time) = (notes, time);
        _objects = bucket ?? LocalObjectStore.View(folder!, "objects");
        if (options.Etcd is not null)
        {
            var etcd = options.Etcd with { RequestTimeout = AnswerTime };
            etcd.Validate();
            (Place, _read) = (etcd.ToString(), async ct => await (sharedEtcd ?? await OpenEtcdAsync(etcd, ct)).RangeAsync("", ct));
        }
        else if (options.CoordinatorAddress.Length > 0)
        {
            var remote = connections.ConnectMetadata(options.CoordinatorAddress);
            (Place, _read) =
                ($"the coordinator at {options.CoordinatorAddress}", async ct => await WithinAsync(t => remote.RangeAsync("", t), ct));
        }
        else
        {
            var path = Path.Combine(Path.GetFullPath(options.DataFolder), "meta");
            (Place, _read) = ($"folder {path}", ct => ReadFolderOrBucketAsync(options, folder, bucket, ct));
        }
    }

    /// <summary>For messages.</summary>
    public string Place { get; private set; }

    /// <summary>Set by a read that looks for the metadata in the bucket.</summary>
    internal BucketJournal? Journal { get; private set; }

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
            var (found, hint) = (await _read(ct), "");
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

            Unreachable = $"expected a metadata store in {Place}, found none{hint}";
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

    public void Dispose() => _etcd?.Dispose();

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

    private async ValueTask<MetaRange?> ReadFolderOrBucketAsync(
        DeploymentOptions options, IDisk? folder, IObjectStore? bucket, CancellationToken ct)
    {
        if (bucket is null || !(options.IsMetadataInBucket
            ?? (folder is null || !await MetadataPlace.IsInFolderAsync(folder, () => Task.FromResult(bucket), ct))))
        {
            return folder is null ? null : await EmbeddedMetaReader.ReadAsync(folder, "meta", ct);
        }

        var searched = options.IsMetadataInBucket is null ? $"{Place} or " : "";
        Place = options.Bucket!.Name;
        Journal ??= new BucketJournal(bucket, BucketJournal.ServerPrefix, _time);
        var all = await Journal.RangeAsync("", ct);
        Place = Journal.Number > 0 ? Place : searched + Place;
        return Journal.Number > 0 ? all : null;
    }

    private async ValueTask<IMetaStore> OpenEtcdAsync(EtcdOptions options, CancellationToken ct) =>
        _etcd ??= await EtcdMetaStore.OpenAsync(options, _time, ct);

    private async ValueTask<T> WithinAsync<T>(Func<CancellationToken, ValueTask<T>> call, CancellationToken ct)
    {
        using var deadline = new CancellationTokenSource(AnswerTime, _time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(ct, deadline.Token);
        try
        {
            return await call(either.Token);
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            throw MiniMilvusException.Unavailable($"no answer within {AnswerTime.TotalSeconds:0} s");
        }
    }
}
