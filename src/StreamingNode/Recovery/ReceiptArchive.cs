using System.Buffers;
using System.Globalization;
using System.Text;
using MiniMilvus.Core;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.StreamingNode.Append;

namespace MiniMilvus.StreamingNode.Recovery;

/// <summary>
/// Persists idempotency receipts in the object store (S14). They are saved before the log is truncated and before a recovery checkpoint is
/// written, because the next owner will not replay the entries that contain them. They are loaded on first use, so a takeover does not wait
/// for them. Each file is named after the last tick that it covers, so a delayed save by a previous owner cannot overwrite a newer file.
/// The metadata store records that tick too, which reveals a restore of older files.
/// </summary>
/// <param name="receipts">Already contains the receipts that this owner replayed.</param>
internal sealed class ReceiptArchive(PChannel channel, RecentReceipts receipts, IObjectStore objects, IMetaStore meta, TimeProvider time)
{
    /// <summary>
    /// The previous file is kept too. Otherwise, a listing concurrent with a save could miss both the old and the new file.
    /// </summary>
    private const int FilesKept = 2;

    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(15);

    private readonly string _prefix = ObjectPaths.ReceiptsPrefix(channel);
    private readonly AsyncGate _gate = new();
    private volatile bool _isLoaded;
    private Timestamp _savedUntil;

    /// <summary>The last tick of earlier terms, or zero. After a restore, a file may name later writes, which are lost.</summary>
    public Timestamp LogEnd { get; init; }

    private string SavedKey => _prefix + "saved";

    /// <summary>Loads the receipts of the newest file into memory, unless they are already loaded.</summary>
    public Task LoadAsync(CancellationToken ct) => _isLoaded ? Task.CompletedTask : LoadThenRunAsync(_ => Task.CompletedTask, ct);

    /// <param name="until">Every append up to this tick is durable.</param>
    public Task SaveAsync(Timestamp until, CancellationToken ct) => !receipts.IsUsed ? Task.CompletedTask : LoadThenRunAsync(async token =>
    {
        if (until <= _savedUntil || !receipts.HasAddedAbove(_savedUntil))
        {
            return;
        }

        var name = string.Create(CultureInfo.InvariantCulture, $"{_prefix}{until.Value:D20}");
        await objects.PutAsync(name, new ReadOnlySequence<byte>(receipts.Capture(until).Encode()), PutCondition.Always, token);
        await meta.TransactAsync([], [new MetaOperation.Put(SavedKey, Encoding.ASCII.GetBytes(name[_prefix.Length..]))], token);
        _savedUntil = until;
        foreach (var (key, _) in (await ListAsync(token)).SkipLast(FilesKept))
        {
            await objects.DeleteAsync(key, token);
        }
    }, ct);

    private async Task LoadThenRunAsync(Func<CancellationToken, Task> action, CancellationToken ct)
    {
        using var timeout = new CancellationTokenSource(s_timeout, time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(ct, timeout.Token);
        try
        {
            using var held = await _gate.EnterAsync(linked.Token);
            await (_isLoaded ? Task.CompletedTask : RestoreAsync(linked.Token));
            _isLoaded = true;
            await action(linked.Token);
        }
        catch (Exception e) when (e is MiniMilvusException or OperationCanceledException && !ct.IsCancellationRequested)
        {
            var reason = timeout.IsCancellationRequested ? $"no reply within {s_timeout}" : e.Message;
            throw MiniMilvusException.Unavailable($"pchannel {channel}: cannot access the idempotency keys in {_prefix}: {reason}", e);
        }
    }

    private async Task RestoreAsync(CancellationToken ct)
    {
        // The record is read first, because it is written after its file.
        var saved = new Timestamp(await meta.GetAsync(SavedKey, ct) is { } entry ? ulong.Parse(entry.Value.Span, provider: null) : 0);
        var (key, until) = (await ListAsync(ct)).LastOrDefault();
        var file = key is null ? new ReceiptFile(default, default, default, []) : await ReadAsync(key, until, ct);
        receipts.Restore(file with
        {
            LostUntil = saved > until ? saved : file.LostUntil,
            Receipts = LogEnd == Timestamp.Zero ? file.Receipts : file.Receipts.RemoveAll(r => r.Tick > LogEnd),
        });

        // A file without its record may not be durable: its writer may have been killed before it flushed the folder.
        _savedUntil = saved < until ? saved : until;
    }

    private async Task<ReceiptFile> ReadAsync(string key, Timestamp until, CancellationToken ct)
    {
        try
        {
            return ReceiptFile.Decode((await objects.GetAsync(key, ct)).Span);
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Corrupted)
        {
            // The file is corrupt, so treat all receipts up to its tick as lost. Without them, the node cannot tell a retry from a new
            // request. A request whose idempotency key may have been in the file therefore fails with OutcomeUnknown.
            return new ReceiptFile(Timestamp.Zero, Timestamp.Zero, LostUntil: until, []);
        }
    }

    /// <summary>The files, oldest first.</summary>
    private async Task<List<(string Key, Timestamp Until)>> ListAsync(CancellationToken ct)
    {
        var files = new List<(string Key, Timestamp Until)>();
        await foreach (var file in objects.ListAsync(_prefix, ct))
        {
            if (ulong.TryParse(file.Key.AsSpan(_prefix.Length), NumberStyles.None, CultureInfo.InvariantCulture, out var until))
            {
                files.Add((file.Key, new Timestamp(until)));
            }
        }

        return files;
    }
}
