using System.Buffers;
using System.Security.Cryptography;
using System.Web;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Storage.S3;
using MiniMilvus.Woodpecker.Inspection;
using MiniMilvus.Woodpecker.Metadata;
using MiniMilvus.Woodpecker.Objects;

namespace MiniMilvus.Woodpecker.Standalone;

/// <summary>A bucket that holds both the entries and the metadata, so that any machine can take the log over.</summary>
internal sealed class BucketLocation(S3Options bucket, TimeProvider time) : ILogLocation
{
    private readonly string _writerId = RandomNumberGenerator.GetHexString(16, lowercase: true);
    private S3ObjectStore? _store;
    private BucketMetaStore? _meta;

    public static S3Options Parse(string location)
    {
        if (!Uri.TryCreate(location, UriKind.Absolute, out var url)
            || url is not { Scheme: "s3", UserInfo: "", Fragment: "", IsDefaultPort: true })
        {
            throw Malformed();
        }

        var query = HttpUtility.ParseQueryString(url.Query);
        Uri? endpoint = null;
        if (query.AllKeys.Any(key => key is not ("region" or "endpoint"))
            || (query["endpoint"] is { } address && !Uri.TryCreate(address, UriKind.Absolute, out endpoint)))
        {
            throw Malformed();
        }

        return new S3Options
        {
            Profile = endpoint is null ? S3Profile.S3 : S3Profile.Generic,
            Bucket = url.Host,
            RootPath = Uri.UnescapeDataString(url.AbsolutePath).Trim('/'),
            Region = query["region"],
            Endpoint = endpoint,
        };

        // The error message omits the location, which may contain a secret.
        static MiniMilvusException Malformed() => MiniMilvusException.Invalid(
            "log location: expected a folder, s3://BUCKET/PATH?region=REGION or s3://BUCKET/PATH?endpoint=URL");
    }

    public async Task<WoodpeckerEngine> OpenAsync(string log, WoodpeckerOptions options, CancellationToken ct)
    {
        var store = await ConnectAsync(log, ct);
        var (journal, metadata, backend) = View(store, log, options);
        await StaleLogMetadata.RejectAsync(log, metadata, backend, ct); // The takeover would reuse the numbers of missing objects (D2).

        // The full probe runs once, before the log is created. The short one notices a log that was copied to an unsuitable store.
        var isNew = journal.Number == 0;
        var probe = new ConditionalPutProbe(store, new Random(RandomNumberGenerator.GetInt32(int.MaxValue)), time);
        if (!bucket.Profile.HasIfMatch || (isNew && (await probe.RunAsync(ct)).RequireSafe().NeedsLock)
            || !await EnforcesConditionsAsync(RetryingObjectStore.ForReaders(store, time), ct))
        {
            throw MiniMilvusException.Invalid(ErrorReason.NotSupported,
                $"{bucket.Name} does not enforce both If-None-Match and If-Match on puts; use ObjectWoodpecker with etcd instead");
        }

        await (isNew ? LegacyOf(store, log).RetireAsync(ct) : Task.CompletedTask);
        WoodpeckerEngine? engine = null;
        var owner = new BucketOwner(ProcessMark.Self, _writerId)
        {
            HasLease = false, PollInterval = options.ForeignPollIntervalMax, Failed = failure => engine?.AbandonWriter(log, failure),
        };
        _meta = await BucketMetaStore.OpenAsync(journal, owner, time, ct);
        return engine = new ObjectWoodpecker(store, _meta, options, time, NoStations.Instance, _writerId);
    }

    public async Task<ReadOnlyLog> OpenReadOnlyAsync(string log, WoodpeckerOptions options, CancellationToken ct)
    {
        var (_, metadata, backend) = View(new ReadOnlyObjectStore(await ConnectAsync(log, ct)), log, options);
        return new ReadOnlyLog(log, backend, metadata, ConfirmAsync, options, time);

        // Consecutive blocks are committed: they are durable, and a new writer can put its footer only after them. That holds while the
        // segment is active. Later, compaction deletes the footer, and a fenced writer's delayed put could take its place.
        async ValueTask<LogPosition> ConfirmAsync(LogPosition stored, CancellationToken token) =>
            (await metadata.FindSegmentAsync(log, stored.Segment, token))?.Record switch
            {
                null => LogPosition.Beginning,
                { State: LogSegmentState.Active } => stored,
                var ended => ended.End,
            };
    }

    public async ValueTask DisposeAsync()
    {
        await (_meta?.DisposeAsync() ?? default);
        _store?.Dispose();
    }

    private LegacyMetaObject LegacyOf(IObjectStore store, string log) => new(RetryingObjectStore.ForReaders(store, time), log);

    private (BucketJournal, LogMetadata, ObjectBackend) View(IObjectStore store, string log, WoodpeckerOptions options)
    {
        var journal = new BucketJournal(store, $"log-journal/{log}/", time)
        {
            Initial = LegacyOf(store, log).ReadAsync,

            // A reader must learn that a segment has ended before compaction deletes its footer.
            ListingInterval = options.CompactionGrace / 6,
        };
        var metadata = new LogMetadata(journal, options, time, _writerId);
        return (journal, metadata, new ObjectBackend(store, metadata, options, time, ObjectFence.ConditionalPut));
    }

    private async ValueTask<S3ObjectStore> ConnectAsync(string log, CancellationToken ct)
    {
        _store = await S3ObjectStore.OpenAsync(bucket, time, ct);
        return await RetryingObjectStore.ForReaders(_store, time).HeadAsync(DeploymentMark.ObjectKey, ct) is null
            ? _store
            : throw MiniMilvusException.Invalid(
                $"path '{bucket.RootPath}' in {bucket.Name} belongs to a MiniMilvus database; use another path for log '{log}'");
    }

    private async ValueTask<bool> EnforcesConditionsAsync(IObjectStore store, CancellationToken ct)
    {
        var (key, content) = (ConditionalPutProbe.Scratch + _writerId, new ReadOnlySequence<byte>([0]));
        await store.PutAsync(key, content, PutCondition.Always, ct);
        try
        {
            return await IsRejectedAsync(PutCondition.Absent) && await IsRejectedAsync(new PutCondition.IfMatch(new string('0', 32)));
        }
        finally
        {
            await store.DeleteAsync(key, ct);
        }

        async ValueTask<bool> IsRejectedAsync(PutCondition condition)
        {
            try
            {
                await store.PutAsync(key, content, condition, ct);
                return false;
            }
            catch (MiniMilvusException e) when (e.Kind == ErrorKind.Conflict)
            {
                return true;
            }
        }
    }
}
