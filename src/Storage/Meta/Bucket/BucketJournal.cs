using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Storage.Meta;

// The metadata is a sequence of numbered objects, each written with put-if-absent. The newest one names the snapshot to start from:
//
//   number   40         41        42        43      44         45        46
//   kind     snapshot   records   records   fence   snapshot   records   release
//   owner    A          A         A                 B          B         B

/// <summary>
/// The committed metadata in a bucket. Any process can read it, and each read first catches up with the bucket.
/// <see cref="BucketMetaStore"/> makes a process its only writer.
/// </summary>
internal sealed class BucketJournal(IObjectStore objects, string prefix, TimeProvider time) : ReadOnlyMetaStore
{
    public const string ServerPrefix = "meta/";

    private const int GetsMax = 32;
    private const int SnapshotInterval = 32;

    /// <summary>Snapshots of a large catalog are rarer, so that they add at most this to the cost of a commit.</summary>
    private const int SnapshotBytesPerObject = 64 << 10;

    private const int UploadBytesPerSecondMin = 256 << 10;

    private readonly Lock _lock = new();
    private readonly AsyncGate _catchingUp = new();
    private MetaState _state = new();
    private volatile JournalObject? _newest;
    private uint _checksum;
    private int _snapshotBytes;
    private long _listed;

    public JournalObjects Objects { get; } = new(objects, prefix, time);

    /// <summary>Supplies the state of a journal that has no object yet.</summary>
    public Func<CancellationToken, ValueTask<MetaState>>? Initial { get; init; }

    /// <summary>
    /// How long <see cref="GetAsync"/> may rely on lookups instead of a listing. It can be this stale if a late put has restored a deleted
    /// object. With the default of zero, it is never stale.
    /// </summary>
    public TimeSpan ListingInterval { get; init; }

    /// <summary>The last object that was read or written, without its payload.</summary>
    public JournalObject? Newest => _newest;

    public long Number => _newest?.Number ?? 0;

    public bool IsSnapshotDue => Number + 1 - _newest?.Base >= Math.Max(SnapshotInterval, _snapshotBytes / SnapshotBytesPerObject);

    public override async ValueTask<MetaEntry?> GetAsync(string key, CancellationToken ct)
    {
        await (await IsUnchangedAsync(ct) ? Task.CompletedTask : CatchUpAsync(ct));
        return Read(state => state.Find(key));
    }

    public override async ValueTask<MetaRange> RangeAsync(string prefix, CancellationToken ct)
    {
        await CatchUpAsync(ct);
        return Read(state => new MetaRange(state.Range(prefix), state.Revision));
    }

    /// <summary>Reads the state as of <see cref="Newest"/>, without a request.</summary>
    public T Read<T>(Func<MetaState, T> read)
    {
        lock (_lock)
        {
            return read(_state);
        }
    }

    /// <summary>Throws Corrupted, with the object's key, if one that is needed is missing or damaged.</summary>
    public async Task CatchUpAsync(CancellationToken ct)
    {
        using var turn = await _catchingUp.EnterAsync(ct);
        var (began, failed) = (time.GetTimestamp(), (string?)null);
        while (await (Number == 0 ? Objects.ListNewestAsync(ct) : Objects.ListAsync(after: Number, ct)) is [.., var (number, _)])
        {
            try
            {
                if (await TryLoadAsync(number, ct))
                {
                    break;
                }
            }
            catch (MiniMilvusException e) when (e.Kind == ErrorKind.Corrupted && e.Message != failed)
            {
                failed = e.Message; // The owner's cleanup may have overtaken this reader. Real damage fails in the same way again.
            }
        }

        if (Number == 0 && Initial is not null)
        {
            _state = await Initial(ct);
        }

        Volatile.Write(ref _listed, began);
    }

    /// <summary>Stores the next object and applies it. Returns false if another process has taken its number.</summary>
    public async Task<bool> TryAppendAsync(
        JournalObjectKind kind, string owner, IEnumerable<MetaRecord> records, Retry retry, CancellationToken ct)
    {
        var number = Number + 1;
        var next = kind == JournalObjectKind.Snapshot
            ? new JournalObject(kind, number, Base: number, _checksum, owner, MetaSnapshotFormat.Encode(number, _state))
            : new JournalObject(kind, number, _newest!.Base, _checksum, owner, JournalObject.PayloadOf(records));
        var (bytes, attempt) = (next.Encode(), 0);
        if (!await retry.RunAsync<bool>(Objects.NameOf(number), token => new(Objects.TryPutAsync(number, bytes, NextTimeout(), token)), ct))
        {
            return false;
        }

        Apply([new Stored(next, JournalObject.ChecksumOf(bytes))]);
        return true;

        // The first timeout is short, so that one stalled request does not cost the owner its lease. Later ones suit slower links.
        TimeSpan NextTimeout() =>
            TimeSpan.FromSeconds(Math.Min(2 * ++attempt, 10) + (attempt * (bytes.Length / UploadBytesPerSecondMin)));
    }

    /// <summary>
    /// Saves a polling reader most listings, which cost as much as twelve lookups. Cleanup deletes the oldest objects first, so a
    /// successor cannot have come and gone while the newest known object still exists.
    /// </summary>
    private async ValueTask<bool> IsUnchangedAsync(CancellationToken ct) =>
        _newest is { Kind: not JournalObjectKind.Fence, Number: var number } && ListingInterval > TimeSpan.Zero
        && await Objects.HeadAsync(number + 1, ct) is null && await Objects.HeadAsync(number, ct) is not null
        && time.GetElapsedTime(Volatile.Read(ref _listed)) < ListingInterval; // Checked last, because the lookups can take any time.

    private async Task<bool> TryLoadAsync(long newest, CancellationToken ct)
    {
        var last = await FetchAsync(newest, ct);
        var first = last.Object.Base == _newest?.Base ? Number + 1 : last.Object.Base;
        var chain = new List<Stored>();
        for (var from = first; from < newest; from += GetsMax)
        {
            var gets = Enumerable.Range(0, (int)Math.Min(GetsMax, newest - from)).Select(i => FetchAsync(from + i, ct));
            chain.AddRange(await Task.WhenAll(gets));
        }

        chain.Add(last);
        for (var i = first == last.Object.Base ? 1 : 0; i < chain.Count; i++)
        {
            if (chain[i].Object.Previous != (i == 0 ? _checksum : chain[i - 1].Checksum))
            {
                throw MiniMilvusException.Corrupted($"{Objects.NameOf(first + i)} does not continue '{Objects.KeyOf(first + i - 1)}'");
            }
        }

        // Since the listing, cleanup may have deleted the object, and a frozen candidate may have put its own there.
        // Candidates write only these two kinds, and cleanup never frees the highest number.
        if (last.Object.Kind is JournalObjectKind.Snapshot or JournalObjectKind.Fence && await Objects.ListAsync(newest, ct) is not [])
        {
            return false;
        }

        Apply(chain);
        return true;
    }

    private async Task<Stored> FetchAsync(long number, CancellationToken ct) => await Objects.GetAsync(number, ct) is { } bytes
        ? new Stored(JournalObject.Decode(number, bytes.Span, Objects.NameOf(number)), JournalObject.ChecksumOf(bytes.Span))
        : throw Missing(number);

    private MiniMilvusException Missing(long number) => MiniMilvusException.Corrupted($"{Objects.NameOf(number)} is missing");

    private void Apply(List<Stored> chain)
    {
        lock (_lock)
        {
            foreach (var (next, checksum) in chain)
            {
                _state = next.ApplyTo(_state, Objects.NameOf(next.Number));
                _snapshotBytes = next.Kind == JournalObjectKind.Snapshot ? next.Payload.Length : _snapshotBytes;
                (_checksum, _newest) = (checksum, next with { Payload = [] });
            }
        }
    }

    private sealed record Stored(JournalObject Object, uint Checksum);
}
