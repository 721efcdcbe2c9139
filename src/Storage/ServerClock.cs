using System.Net.Sockets;

namespace MiniMilvus.Storage;

/// <summary>What time a server thinks it is, by the Date of its answer to any request: whole seconds, so to about one.</summary>
public static class ServerClock
{
    /// <param name="handler">How to reach it; disposed.</param>
    /// <returns>
    /// How far it is ahead of ours, at least: nothing when a clock like ours may have given its date at any moment of the request. Null
    /// when it does not answer within the limit or gives no date.
    /// </returns>
    public static async Task<TimeSpan?> AskAsync(
        Uri address, HttpMessageHandler handler, TimeSpan limit, TimeProvider time, CancellationToken ct)
    {
        using var client = new HttpClient(handler);
        using var deadline = new CancellationTokenSource(limit, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(ct, deadline.Token);
        try
        {
            var sent = time.GetUtcNow();
            using var response = await client.GetAsync(address, HttpCompletionOption.ResponseHeadersRead, either.Token);
            var received = time.GetUtcNow();
            if (response.Headers.Date is not { } date)
            {
                return null;
            }

            var end = date + TimeSpan.FromSeconds(1);
            return date > received ? date - received : end < sent ? end - sent : TimeSpan.Zero;
        }
        catch (Exception e) when (e is HttpRequestException or SocketException)
        {
            return null;
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            return null;
        }
    }
}
