namespace MiniMilvus.Core.Memory;

/// <summary>A period, ended by disposal, in which a call waits for its client to send or to read.</summary>
public sealed class ClientTransfer : IDisposable
{
    private const double BytesPerSecondMin = 256 << 10;
    private static readonly TimeSpan s_grace = TimeSpan.FromSeconds(10);

    private readonly MessageRoom _room;
    private readonly long _began;
    private long _bytes;

    internal ClientTransfer(MessageRoom room, CallMemory call)
    {
        _room = room;
        _began = room.Time.GetTimestamp();
        Call = call;
        room.Add(this);
    }

    /// <summary>The bytes for which the client is allowed time: all of a response, or what has arrived of a request.</summary>
    public long Bytes
    {
        get => Volatile.Read(ref _bytes);
        set => Volatile.Write(ref _bytes, value);
    }

    internal CallMemory Call { get; }

    internal bool IsStalled => _room.Time.GetElapsedTime(_began) >= s_grace + TimeSpan.FromSeconds(Bytes / BytesPerSecondMin);

    public void Dispose() => _room.Remove(this);
}
