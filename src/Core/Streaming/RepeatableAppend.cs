using System.Collections.Immutable;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;

namespace MiniMilvus.Core.Streaming;

/// <summary>Appends that change nothing when they are made twice: DDL (S11), a flush.</summary>
public static class RepeatableAppend
{
    /// <summary>
    /// As <see cref="IStreamingClient.AppendAsync"/>; an unknown outcome is Unavailable here, because trying again does no harm.
    /// </summary>
    public static async ValueTask<Written> AppendRepeatableAsync(
        this IStreamingClient streaming, VChannel channel, ImmutableArray<MessageBody> messages, CancellationToken ct)
    {
        try
        {
            return await streaming.AppendAsync(channel, messages, ct);
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.OutcomeUnknown)
        {
            throw MiniMilvusException.Unavailable(e.Message, e);
        }
    }
}
