namespace MiniMilvus.Core.Memory;

/// <summary>
/// The memory of a step whose size shows only while it runs, such as a scan. The step cannot wait, so it fails when it outgrows what is
/// free. A small step never does: it reserves afterwards, with <see cref="SettleAsync"/>. It is thread-safe.
/// </summary>
internal sealed class ScratchMemory(CallMemory call)
{
    /// <summary>Each running step occupies a thread, which bounds the total that is not reserved.</summary>
    private const long UnreservedBytesMax = 8 << 20;

    private readonly Lock _lock = new();
    private long _bytes;
    private long _reservedBytes;

    public void Add(long bytes)
    {
        lock (_lock)
        {
            GrowTo(_bytes + bytes);
        }
    }

    /// <summary>A size below an earlier one changes nothing.</summary>
    public void GrowTo(long bytes)
    {
        lock (_lock)
        {
            _bytes = Math.Max(_bytes, bytes);
            if (_bytes - _reservedBytes > UnreservedBytesMax)
            {
                call.Reserve(_bytes - _reservedBytes);
                _reservedBytes = _bytes;
            }
        }
    }

    /// <summary>Reserves the rest, when no step is running.</summary>
    public ValueTask SettleAsync(CancellationToken ct)
    {
        var rest = _bytes - _reservedBytes;
        _reservedBytes = _bytes;
        return call.ReserveAsync(rest, presentBytes: rest, ct);
    }

    /// <summary>Leaves the memory to the later steps of the call, when no step is running.</summary>
    public void Release()
    {
        call.KeepInAdvance(_reservedBytes);
        _bytes = 0;
        _reservedBytes = 0;
    }
}
