using System.Buffers;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Http.Features;
using MiniMilvus.Core.Memory;

namespace MiniMilvus.Host.Http;

/// <summary>
/// Ends the request body of a gRPC call once its only message has arrived. The library would wait for the client to end the stream, which
/// the Node SDK 3.0.6 never does in a retry.
/// </summary>
/// <param name="messageBytes">Including the prefix. The library consumes nothing until it has the whole message.</param>
internal sealed class SingleMessageReader(PipeReader body, long messageBytes, CallMemory call) : PipeReader, IRequestBodyPipeFeature
{
    private bool _isConsumed;

    public PipeReader Reader => this;

    public NodeRetry? Retry { get; set; }

    /// <summary>
    /// Whether the next read returns the message in one array. Protobuf copies a string that spans blocks into an array of the shared pool,
    /// which keeps one of each size for every thread, long after the call and its reservation have ended.
    /// </summary>
    public bool JoinsBlocks { get; set; }

    /// <summary>Returns when the whole message has arrived.</summary>
    public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        var read = await ReadMessageAsync(cancellationToken);
        if (read.Buffer.Length < messageBytes || (Retry is null && !JoinsBlocks))
        {
            return read;
        }

        var message = Retry is null ? read.Buffer : await Retry.IdentifyAsync(body, read.Buffer, cancellationToken);
        if (JoinsBlocks)
        {
            var joined = message.ToArray();
            body.AdvanceTo(message.End);
            _isConsumed = true;
            message = new ReadOnlySequence<byte>(joined);
        }

        return new ReadResult(message, isCanceled: false, isCompleted: true);
    }

    private async ValueTask<ReadResult> ReadMessageAsync(CancellationToken cancellationToken)
    {
        var read = EndAfterMessage(await body.ReadAsync(cancellationToken));
        if (read.IsCompleted)
        {
            return read;
        }

        using var transfer = call.BeginReceive();
        while (!read.IsCompleted && !read.IsCanceled)
        {
            transfer?.Bytes = read.Buffer.Length;
            body.AdvanceTo(read.Buffer.Start, read.Buffer.End);
            read = EndAfterMessage(await body.ReadAsync(cancellationToken));
        }

        return read;
    }

    public override bool TryRead(out ReadResult result)
    {
        var hasResult = body.TryRead(out result);
        result = EndAfterMessage(result);
        return hasResult;
    }

    public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
        if (!_isConsumed)
        {
            body.AdvanceTo(consumed, examined);
        }
    }

    public override void CancelPendingRead() => body.CancelPendingRead();

    public override void Complete(Exception? exception = null) => body.Complete(exception);

    private ReadResult EndAfterMessage(ReadResult read) =>
        new(read.Buffer, read.IsCanceled, read.IsCompleted || read.Buffer.Length >= messageBytes);
}
