using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Woodpecker.Reading;
using MiniMilvus.Woodpecker.Writing;

namespace MiniMilvus.Woodpecker.Metadata;

/// <summary>
/// Stops this process's writers when a newer term opens their log, using one shared metadata watch. An idle writer never checks its epoch
/// and would otherwise keep its readers waiting. This is best effort: safety comes from the epoch guard (W1, W3).
/// </summary>
internal sealed class EpochWatch : IAsyncDisposable
{
    private readonly LogMetadata _metadata;
    private readonly LocalLogs _logs;
    private readonly WoodpeckerOptions _options;
    private readonly TimeProvider _time;
    private readonly BackgroundTask _loop;

    public EpochWatch(LogMetadata metadata, LocalLogs logs, WoodpeckerOptions options, TimeProvider time) =>
        (_metadata, _logs, _options, _time, _loop) = (metadata, logs, options, time, new BackgroundTask(RunAsync));

    public void Start() => _loop.Start();

    /// <summary>Checks a writer's epoch now. A newer term may have opened the log before the writer was registered.</summary>
    public async ValueTask LookAsync(LogWriter writer, CancellationToken ct) =>
        AbandonIfFenced(writer, (await _metadata.FindLogAsync(writer.Log, ct))?.Record);

    public ValueTask DisposeAsync() => _loop.DisposeAsync();

    private async Task RunAsync(CancellationToken ct)
    {
        while (!ct.IsCancellationRequested)
        {
            try
            {
                await FollowAsync(ct);
            }
            catch (OperationCanceledException) when (ct.IsCancellationRequested)
            {
                return;
            }
            catch (MiniMilvusException)
            {
                // The store is unavailable, the watched revision was compacted, or a record is corrupt. Recheck every log.
                await Task.WhenAny(Task.Delay(_options.MetadataRetryDelay, _time, ct));
            }
        }
    }

    private async Task FollowAsync(CancellationToken ct)
    {
        var from = await _metadata.GetRevisionAsync(ct) + 1;
        foreach (var writer in _logs.Writers)
        {
            await LookAsync(writer, ct);
        }

        await foreach (var (log, record) in _metadata.WatchLogsAsync(from, ct))
        {
            // The event may concern a deleted log of the same name, so check the current record.
            if (_logs.WriterOf(log) is { } writer && IsNewer(record, writer))
            {
                await LookAsync(writer, ct);
            }
        }
    }

    private static bool IsNewer(LogRecord? found, LogWriter writer) => found is null || found.Epoch > writer.Term.Value;

    private static void AbandonIfFenced(LogWriter writer, LogRecord? found)
    {
        if (IsNewer(found, writer))
        {
            writer.Abandon(LogMetadata.Deposed(writer.Log, writer.Term, found));
        }
    }
}
