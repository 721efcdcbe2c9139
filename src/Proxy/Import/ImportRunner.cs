using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Import.Formats;
using MiniMilvus.Proxy.Ddl;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.Proxy.Import;

/// <summary>
/// Carries imports out: those that nobody has begun, and those whose proxy gives no sign of life any more. To go on with one drops what
/// was written of files that were not done, so a row is there once however often that happens (S12).
/// </summary>
internal sealed class ImportRunner(
    ImportPlace place, Catalog catalog, CatalogView view, RowWriter writer, IStreamingClient streaming,
    ProxyOptions options, TimeProvider time, ILogger<ImportRunner> logger)
{
    private static readonly TimeSpan s_pauseFirst = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan s_pauseMax = TimeSpan.FromSeconds(5);

    /// <summary>Milliseconds; no timer runs for longer than 49 days.</summary>
    private const double TimerMax = uint.MaxValue - 1;

    private readonly Dictionary<long, Task> _running = [];
    private readonly Dictionary<long, (long Renewals, long Since)> _seen = [];
    private string? _lastOwner;

    /// <summary>Until it is cancelled.</summary>
    public async Task RunAsync(CancellationToken ct)
    {
        for (var isFirst = true; ; isFirst = false)
        {
            ct.ThrowIfCancellationRequested();
            var snapshot = view.Current;
            foreach (var ended in _running.Where(r => r.Value.IsCompleted).Select(r => r.Key).ToList())
            {
                _running.Remove(ended);
            }

            var open = snapshot.Imports.Values.Where(i => !i.HasEnded && !_running.ContainsKey(i.Id)).ToList();
            foreach (var gone in _seen.Keys.Except(open.Select(i => i.Id)).ToList())
            {
                _seen.Remove(gone);
            }

            var ready = open.FindAll(i => i.State == ImportState.Pending || IsAbandoned(i) || (isFirst && place.IsAlone));
            while (_running.Count < options.ImportsAtOnce && TakeNext(ready, _lastOwner) is { } import)
            {
                (_lastOwner, _running[import.Id]) = (import.Owner, RunAsync(import, ct));
            }

            // Somebody else's sign of life is looked for now and then; else only changes matter.
            using var waiting = CancellationTokenSource.CreateLinkedTokenSource(ct);
            var changed = view.ChangedAsync(snapshot.Revision, waiting.Token).AsTask();
            List<Task> awaited = [changed, .. _running.Values];
            if (open.Count > 0)
            {
                awaited.Add(Task.Delay(options.ImportReportInterval, time, waiting.Token));
            }

            await Task.WhenAny(awaited);
            if (changed.IsFaulted)
            {
                await changed; // A failed view ends every wait at once, so this loop would spin.
            }

            waiting.Cancel();
        }
    }

    /// <summary>Round robin over the users, so that the queue of one does not hold up the others.</summary>
    internal static ImportRecord? TakeNext(List<ImportRecord> ready, string? lastOwner)
    {
        var next = ready.OrderBy(i => string.CompareOrdinal(i.Owner, lastOwner) <= 0).ThenBy(i => i.Owner, StringComparer.Ordinal)
            .FirstOrDefault();
        ready.RemoveAll(i => i.Id == next?.Id);
        return next;
    }

    private bool IsAbandoned(ImportRecord import)
    {
        if (!_seen.TryGetValue(import.Id, out var seen) || seen.Renewals != import.Renewals)
        {
            _seen[import.Id] = (import.Renewals, time.GetTimestamp());
            return false;
        }

        return time.GetElapsedTime(seen.Since) >= options.ImportLease;
    }

    private async Task RunAsync(ImportRecord import, CancellationToken ct)
    {
        try
        {
            while (await BeginAsync(import, ct) is { } begun)
            {
                var attempt = new Attempt(begun);
                if (await TryCompleteAsync(attempt, ct))
                {
                    return;
                }

                import = attempt.Import;
            }
        }
        catch (MiniMilvusException e) when (e.Kind is ErrorKind.Conflict or ErrorKind.NotFound)
        {
            Log.ImportLost(logger, import.Id, e.Message);
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            Log.ImportFailedUnexpectedly(logger, import.Id, e);
        }
    }

    /// <summary>Null when it is not to be begun any more.</summary>
    private async ValueTask<ImportRecord?> BeginAsync(ImportRecord import, CancellationToken ct)
    {
        var attempts = import.Attempts - import.Kept.Length;
        if (attempts >= options.ImportAttemptsMax)
        {
            await EndAsync(import, import.Files, $"it was begun {attempts} times and interrupted each time", ct);
            return null;
        }

        try
        {
            await SendAsync(new BeginImport(import.Collection, import.Id, import.Part), ct);
        }
        catch (MiniMilvusException e) when (e.Reason is ErrorReason.PartitionNotFound or ErrorReason.CapacityExceeded)
        {
            await EndAsync(import, import.Files, e.Message, ct);
            return null;
        }

        // Another one may have begun it since: each attempt has its number.
        return (await catalog.FreshAsync(ct)).Imports.GetValueOrDefault(import.Id) is { } begun && begun.Attempts == import.Attempts + 1
            ? begun
            : null;
    }

    /// <summary>False when it has to begin anew.</summary>
    private async Task<bool> TryCompleteAsync(Attempt attempt, CancellationToken ct)
    {
        var import = attempt.Import;
        var collection = view.Current.FindCollection(import.Collection);
        if (collection is null)
        {
            return true;
        }

        using var lost = CancellationTokenSource.CreateLinkedTokenSource(ct);
        using var late = TimeoutOf(import);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(lost.Token, late.Token);
        var files = import.Files;
        var reporting = ReportAsync(attempt, () => files, lost);
        string? failure;
        try
        {
            Log.ImportBegun(logger, import.Id, collection.Name);
            if (import.Attempts > 1)
            {
                Log.ImportBegunAnew(logger, import.Id, import.Attempts - import.Kept.Length, import.FilesKept);
            }

            var job = new ImportJob(
                import, collection, place, writer, streaming, view, options, time, now => files = now, KeepAsync);
            await job.RunAsync(either.Token);
            failure = null;
        }
        catch (OperationCanceledException) when (late.IsCancellationRequested)
        {
            failure = "timeout: it was not done within the time that its option 'timeout' gives";
        }
        catch (OperationCanceledException)
        {
            ct.ThrowIfCancellationRequested();
            return true; // Somebody else has it.
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.OutcomeUnknown)
        {
            Log.ImportInDoubt(logger, import.Id, e.Message);
            return false;
        }
        catch (MiniMilvusException e)
        {
            failure = e.Reason == ErrorReason.PartitionNotFound
                ? "the collection was truncated, or the partition dropped, while its files were imported"
                : e.Message;
        }
        catch (Exception e)
        {
            Log.ImportFailedUnexpectedly(logger, import.Id, e);
            failure = $"unexpected {e.GetType().Name}: {e.Message}";
        }
        finally
        {
            lost.Cancel();
            await reporting;
        }

        await EndAsync(attempt.Import, files, failure, ct);
        return true;

        async ValueTask<ImportRecord> KeepAsync(ImmutableArray<ImportFile> done, CancellationToken stop)
        {
            using var turn = await attempt.Gate.EnterAsync(stop);
            return attempt.Import = await KeepFilesAsync(attempt.Import, done, stop);
        }
    }

    /// <summary>What was written so far stays, should this attempt be interrupted; the rest goes into another part.</summary>
    private async ValueTask<ImportRecord> KeepFilesAsync(ImportRecord import, ImmutableArray<ImportFile> done, CancellationToken ct)
    {
        try
        {
            await SendAsync(new BeginImport(import.Collection, import.Id, import.Part) { Done = done }, ct);
        }
        catch (MiniMilvusException e) when (e.Reason == ErrorReason.CapacityExceeded)
        {
            return import; // There are parts enough: it goes on in this one.
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Conflict)
        {
            // Lost, or it was done and the reply was lost. Nobody else keeps this part.
        }

        return (await catalog.FreshAsync(ct)).Imports.GetValueOrDefault(import.Id) is { } now && now.Attempts == import.Attempts + 1
            && now.Kept.Contains(import.Part)
                ? now
                : throw MiniMilvusException.Conflict(ErrorReason.Unspecified, $"import {import.Id}: owned by another proxy, or finished");
    }

    private CancellationTokenSource TimeoutOf(ImportRecord import)
    {
        if (ImportOptions.Of(import.Options).Timeout is not { } timeout)
        {
            return new CancellationTokenSource();
        }

        var left = timeout - (time.GetUtcNow() - DateTimeOffset.FromUnixTimeMilliseconds(import.RequestedAt.UnixMilliseconds));
        return new CancellationTokenSource(TimeSpan.FromMilliseconds(Math.Clamp(left.TotalMilliseconds, 1, TimerMax)), time);
    }

    /// <summary>Says how far it has come, and so that its proxy lives.</summary>
    private async Task ReportAsync(Attempt attempt, Func<ImmutableArray<ImportFile>> files, CancellationTokenSource lost)
    {
        try
        {
            while (true)
            {
                await Task.Delay(options.ImportReportInterval, time, lost.Token);
                using var turn = await attempt.Gate.EnterAsync(lost.Token);
                var import = attempt.Import;
                await SendAsync(new ReportImport(import.Collection, import.Id, import.Part, files()), lost.Token);
            }
        }
        catch (OperationCanceledException)
        {
            // It has ended.
        }
        catch (MiniMilvusException e)
        {
            Log.ImportLost(logger, attempt.Import.Id, e.Message);
            lost.Cancel();
        }
    }

    /// <param name="failure">Null = its rows become visible.</param>
    private async ValueTask EndAsync(ImportRecord import, ImmutableArray<ImportFile> files, string? failure, CancellationToken ct)
    {
        try
        {
            await SendAsync(new EndImport(import.Collection, import.Id, import.Part, files, failure), ct);
        }
        catch (MiniMilvusException e) when (failure is null && e.Reason == ErrorReason.PartitionNotFound)
        {
            failure = e.Message;
            await SendAsync(new EndImport(import.Collection, import.Id, import.Part, files, failure), ct);
        }

        if (failure is null)
        {
            Log.ImportCompleted(logger, import.Id, files.Sum(f => f.Rows));
            if (ImportHandler.SkippedColumnsOf(files) is [_, ..] skipped)
            {
                Log.ImportSkipped(logger, import.Id, skipped);
            }

            if (ImportHandler.UnfilledFieldsOf(files) is [_, ..] unfilled)
            {
                Log.ImportLeftUnfilled(logger, import.Id, unfilled);
            }
        }
        else
        {
            Log.ImportFailed(logger, import.Id, failure);
        }
    }

    /// <summary>An import as this proxy has it.</summary>
    private sealed class Attempt(ImportRecord begun)
    {
        /// <summary>With its newest part, which changes under the gate.</summary>
        public ImportRecord Import { get; set; } = begun;

        public AsyncGate Gate { get; } = new();
    }

    /// <summary>The steps of an import can be said twice.</summary>
    private async ValueTask SendAsync(DdlCommand command, CancellationToken ct)
    {
        var backoff = new Backoff(time, s_pauseFirst, s_pauseMax);
        while (true)
        {
            try
            {
                await catalog.ExecuteAsync(command, ct);
                return;
            }
            catch (MiniMilvusException e) when (e.Kind is ErrorKind.Unavailable or ErrorKind.OutcomeUnknown)
            {
                await backoff.WaitAsync(ct);
            }
        }
    }
}
