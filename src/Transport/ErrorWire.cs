using MiniMilvus.Core.Errors;

namespace MiniMilvus.Transport;

/// <summary>
/// The numbers with which an error travels between processes. Release 0.8.0 has one number for three reasons, and acts on it. They differ
/// in their kind, so they keep sharing it.
/// </summary>
internal static class ErrorWire
{
    private const int NotRetained = (int)ErrorReason.RowsPurged;

    public static int ReasonOf(MiniMilvusException error) =>
        error.Reason is ErrorReason.HistoryNotRetained or ErrorReason.CannotDeduplicate ? NotRetained : (int)error.Reason;

    public static MiniMilvusException Decode(int kind, int reason, string message, Exception? inner = null)
    {
        var decoded = (reason, (ErrorKind)kind) switch
        {
            (NotRetained, ErrorKind.Invalid) => ErrorReason.HistoryNotRetained,
            (NotRetained, ErrorKind.OutcomeUnknown) => ErrorReason.CannotDeduplicate,
            _ => (ErrorReason)reason,
        };
        return new MiniMilvusException((ErrorKind)kind, decoded, message, inner);
    }
}
