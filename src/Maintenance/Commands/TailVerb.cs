using System.Buffers;
using Grpc.Core;
using MiniMilvus.Contracts.Subscriptions;
using MiniMilvus.Proxy.Subscriptions;

namespace MiniMilvus.Maintenance.Commands;

/// <summary><c>minimilvus tail</c>: prints a subscription as JSON lines.</summary>
internal sealed class TailVerb(CallInvoker server, string address, Stream output, TextWriter errors, TimeProvider time)
{
    private readonly SubscriptionService.SubscriptionServiceClient _service = new(server);
    private readonly ArrayBufferWriter<byte> _lines = new();

    /// <summary>Returns when the collection is dropped, the output is closed or the token is cancelled.</summary>
    public async Task RunAsync(SubscribeRequest request, CancellationToken ct)
    {
        try
        {
            await new EventStream(Subscribe, address, errors, time).ReadAsync(PrintAsync, ct);
        }
        catch (Exception e) when (ct.IsCancellationRequested || ClosedPipe.IsCauseOf(e))
        {
            // Both are the normal way to stop.
        }

        AsyncServerStreamingCall<SubscribeResponse> Subscribe(string? token) =>
            _service.Subscribe(token is null ? request : new SubscribeRequest(request) { Token = token }, cancellationToken: ct);
    }

    /// <returns>False if the collection was dropped.</returns>
    private async ValueTask<bool> PrintAsync(IReadOnlyList<Event> events)
    {
        _lines.ResetWrittenCount();
        foreach (var change in events)
        {
            SubscriptionText.WriteLine(_lines, change);
        }

        await output.WriteAsync(_lines.WrittenMemory, CancellationToken.None); // Ctrl-C must not cut a line.
        return events[^1].Op != Event.Types.Op.Drop;
    }
}
