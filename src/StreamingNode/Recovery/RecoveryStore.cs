using System.Buffers;
using Microsoft.Extensions.Logging;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.StreamingNode.Recovery;

/// <summary>
/// Keeps one recovery checkpoint per pchannel in the object store. A checkpoint only shortens the replay, so failures are logged and not
/// thrown. Writes need no fencing: a deposed owner's checkpoint is older, but still correct, unless a repair has changed the log since.
/// </summary>
internal sealed class RecoveryStore(IObjectStore objects, TimeProvider time, ILogger logger)
{
    /// <summary>
    /// Short, so that an unresponsive object store does not block the takeover of a log that is replicated on log store nodes.
    /// </summary>
    private static readonly TimeSpan s_loadTimeout = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan s_saveTimeout = TimeSpan.FromSeconds(10);

    /// <summary>The term of a channel's last repair. The checkpoint of an earlier term may arrive after it, and must be ignored.</summary>
    public Func<PChannel, Term> RepairTermOf { get; init; } = _ => Term.None;

    /// <returns>Null if there is no readable checkpoint.</returns>
    public async Task<RecoveryCheckpoint?> LoadAsync(PChannel channel, CancellationToken ct)
    {
        try
        {
            var bytes = await objects.GetAsync(ObjectPaths.RecoveryCheckpoint(channel), ct).AsTask().WaitAsync(s_loadTimeout, time, ct);
            return RecoveryCheckpoint.Decode(bytes.Span);
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.NotFound)
        {
            return null;
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            Log.CheckpointNotLoaded(logger, channel, e.Message);
            return null;
        }
    }

    /// <param name="receipts">Saved first, because the next owner does not replay the entries below the checkpoint (S14).</param>
    public async Task SaveAsync(PChannel channel, RecoveryCheckpoint checkpoint, ReceiptArchive? receipts, CancellationToken ct)
    {
        try
        {
            await (receipts?.SaveAsync(checkpoint.Tick, ct) ?? Task.CompletedTask);
            var (key, bytes) = (ObjectPaths.RecoveryCheckpoint(channel), new ReadOnlySequence<byte>(checkpoint.Encode()));
            // Wait for the put even after cancellation, so that it is not still running after the channel's owner has stopped.
            await objects.PutAsync(key, bytes, PutCondition.Always, ct).AsTask().WaitAsync(s_saveTimeout, time, CancellationToken.None);
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            Log.CheckpointNotSaved(logger, channel, e.Message);
        }
    }
}
