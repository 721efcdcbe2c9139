using System.Buffers;
using System.Text;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Storage.Waiting;

namespace MiniMilvus.Storage.Progress;

/// <summary>
/// Lets only one of several servers with copies of a metadata folder use their bucket (D2). The holder renews its lease by reading its
/// claim. A starting server overwrites the claim and waits for that lease to expire. A live holder restores its claim and keeps serving.
/// <code>
/// starting server   put claim ── wait ── put mark ── get claim: if it was restored, delete the mark and exit
/// holder                get claim ── put claim ── list marks: if there is a newer one, exit
/// </code>
/// Each side writes before it reads what the other writes, so at least one of them exits, even without conditional puts.
/// </summary>
/// <param name="folder">The ownership of the metadata folder, which this lease extends.</param>
/// <param name="process">This process's <see cref="ProcessMark"/>.</param>
/// <param name="deposed">Called when another server has taken over.</param>
internal sealed class BucketLease(
    IObjectStore objects, IOwnership folder, string process, Func<string, bool> isAlive, TimeProvider time, Action<Exception> deposed)
    : IOwnership, IAsyncDisposable
{
    public const string Key = "lease";
    public static readonly TimeSpan TakeoverDelay = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan s_duration = 0.9 * TakeoverDelay; // Allows for clocks that run at different rates.
    private static readonly TimeSpan s_renewalInterval = TimeSpan.FromSeconds(2);

    private readonly LastRenewal _renewal = new(time);
    private readonly AsyncSignal _renewed = new();
    private BackgroundTask? _loop;
    private string _owner = "";
    private bool _isContested;
    private volatile bool _isDeposed;

    /// <summary>False if the log is on log stores, which must accept writes while the bucket is unreachable.</summary>
    public bool Expires { get; init; } = true;

    /// <summary>Called with the previous holder before waiting for its lease to expire.</summary>
    public Action<string>? Waiting { get; init; }

    public bool IsHeld => IsValid && folder.IsHeld;

    private bool IsValid => !_isDeposed && (!Expires || _renewal.IsWithin(s_duration));

    /// <summary>Waits for the next renewal if the lease has expired, as it has after a freeze.</summary>
    public async ValueTask<bool> ConfirmAsync(CancellationToken ct)
    {
        var renewed = _renewed.Next;
        await (IsValid || _isDeposed ? Task.CompletedTask : renewed.WithinAsync(2 * s_renewalInterval, time, ct));
        return (folder.IsHeld || await folder.ConfirmAsync(ct)) && IsValid;
    }

    /// <summary>Returns when the previous holder no longer serves. Throws Invalid if it is alive.</summary>
    public async Task ClaimAsync(string owner, List<ProgressMark> counters, CancellationToken ct)
    {
        _owner = owner;
        var previous = await ReadClaimAsync(ct);
        await WriteClaimAsync(process, ct);

        // A claim without the newest mark is that of an interrupted start, and says nothing about the holder.
        if (previous.Owner.Length > 0 && await ProgressMark.ListAsync(objects, counters, ct) is [.., var newest]
            && (newest.Owner != previous.Owner || (previous.Process.Length > 0 && isAlive(previous.Process))))
        {
            Waiting?.Invoke(ProcessMark.Describe(previous.Process));
            for (var waited = TimeSpan.Zero; waited < TakeoverDelay; waited += s_renewalInterval)
            {
                await Task.Delay(s_renewalInterval, time, ct);
                await RequireClaimAsync(ct);
            }
        }
    }

    /// <summary>Stores this server's first mark, which deposes the previous holder, and starts the renewals.</summary>
    public async Task AcquireAsync(ProgressMark first, CancellationToken ct)
    {
        await objects.PutAsync(first.ObjectKey, ReadOnlySequence<byte>.Empty, PutCondition.Always, ct);
        try
        {
            _renewal.Set(_renewal.Now);
            await RequireClaimAsync(ct);
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Invalid)
        {
            await objects.DeleteAsync(first.ObjectKey, ct);
            throw;
        }

        _loop = new BackgroundTask(token => RunAsync(first, token));
        _loop.Start();
    }

    /// <summary>Releases the lease, so that the next server need not wait.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_loop is not null && await _loop.StopAsync())
        {
            _isDeposed = true;
            await TryAsync(
                async ct => await ((await ReadClaimAsync(ct)).Owner == _owner ? WriteClaimAsync("", ct) : Task.CompletedTask),
                s_renewalInterval, CancellationToken.None);
        }
    }

    private async Task RunAsync(ProgressMark own, CancellationToken ct)
    {
        while (!ct.IsCancellationRequested && !_isDeposed)
        {
            // The timeout leaves time for a second attempt before the lease expires.
            await TryAsync(token => RenewAsync(own, token), 3 * s_renewalInterval, ct);
        }
    }

    private async Task RenewAsync(ProgressMark own, CancellationToken ct)
    {
        await Task.Delay(s_renewalInterval, time, ct);
        var sent = _renewal.Now;
        if (_isContested || (await ReadClaimAsync(ct)).Owner != _owner)
        {
            _isContested = true; // Until the marks have been listed, the restored claim proves nothing.
            await WriteClaimAsync(process, ct);
            if ((await ProgressMark.ListAsync(objects, [], ct)).Find(m => m.Start >= own.Start && m.Owner != _owner) is { } newer)
            {
                _isDeposed = true;
                deposed(OutdatedMetadata.Error($"a server with a copy of this metadata has taken over the bucket ({newer.ObjectKey})"));
            }

            _isContested = false;
        }

        _renewal.Set(sent);
        _renewed.Pulse();
    }

    private async Task TryAsync(Func<CancellationToken, Task> step, TimeSpan timeout, CancellationToken ct)
    {
        using var deadline = new CancellationTokenSource(timeout, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(ct, deadline.Token);
        try
        {
            await step(either.Token);
        }
        catch (Exception e) when (e is MiniMilvusException or OperationCanceledException)
        {
            // A lease that is neither renewed nor released expires, and the requests that need it report that.
        }
    }

    private async Task RequireClaimAsync(CancellationToken ct)
    {
        if (await ReadClaimAsync(ct) is var claim && claim.Owner != _owner)
        {
            var holder = ProcessMark.Describe(claim.Process);
            throw isAlive(claim.Process)
                ? MiniMilvusException.Invalid($"a server with a copy of this metadata is using the bucket ({holder}). "
                    + "Only one of them can serve: keep that one, or give this one its own copy of the bucket")
                : MiniMilvusException.Unavailable($"a late write of {holder}, which has exited, replaced the bucket's lease; try again");
        }
    }

    private async Task WriteClaimAsync(string holder, CancellationToken ct) =>
        await objects.PutAsync(Key, new ReadOnlySequence<byte>(Encoding.UTF8.GetBytes($"{_owner}\n{holder}")), PutCondition.Always, ct);

    private async Task<(string Owner, string Process)> ReadClaimAsync(CancellationToken ct)
    {
        try
        {
            var lines = Encoding.UTF8.GetString((await objects.GetAsync(Key, ct)).Span).Split('\n');
            return (lines[0], lines[^1]);
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.NotFound)
        {
            return ("", "");
        }
    }
}
