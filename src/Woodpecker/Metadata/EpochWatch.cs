using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Woodpecker.Reading;
using MiniMilvus.Woodpecker.Writing;

namespace MiniMilvus.Woodpecker.Metadata;

/// <summary>
/// Watches the metadata and stops a local writer when its log is opened in a newer term. Without this, an idle writer would never notice
/// that it is fenced, and its readers would wait forever. The watch is best effort: safety comes from the epoch check after each flush (W1,
/// W3).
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
    public async ValueTask CheckEpochAsync(LogWriter writer, CancellationToken ct) =>
        AbandonIfFenced(writer, (await _metadata.FindLogAsync(writer.Log, ct))?.Record);

    public ValueTask DisposeAsync() => _loop.DisposeAsync();

    private async Task RunAsync(CancellationToken ct)
    {
        while (!ct.IsCancellationRequested)
        {
            try
            {
                await WatchEpochsAsync(ct);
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

    private async Task WatchEpochsAsync(CancellationToken ct)
    {
        var from = await _metadata.GetRevisionAsync(ct) + 1;
        foreach (var writer in _logs.Writers)
        {
            await CheckEpochAsync(writer, ct);
        }

        await foreach (var (log, record) in _metadata.WatchLogsAsync(from, ct))
        {
            // The event may concern a deleted log of the same name, so check the current record.
            if (_logs.WriterOf(log) is { } writer && IsFenced(record, writer))
            {
                await CheckEpochAsync(writer, ct);
            }
        }
    }

    private static bool IsFenced(LogRecord? found, LogWriter writer) => found is null || found.Epoch > writer.Term.Value;

    private static void AbandonIfFenced(LogWriter writer, LogRecord? found)
    {
        if (IsFenced(found, writer))
        {
            writer.Abandon(LogMetadata.FencedError(writer.Log, writer.Term, found));
        }
    }
}
