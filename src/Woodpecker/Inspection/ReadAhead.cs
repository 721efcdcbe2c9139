namespace MiniMilvus.Woodpecker.Inspection;

/// <summary>Fetches the blocks of a segment a few at a time, in the given order.</summary>
internal sealed class ReadAhead(IEnumerable<long> numbers, Func<long, ValueTask<ReadOnlyMemory<byte>?>> get) : IAsyncDisposable
{
    private const int RequestsMax = 8;
    private readonly Queue<long> _waiting = new(numbers);
    private readonly Dictionary<long, Task<ReadOnlyMemory<byte>?>> _started = [];

    public async ValueTask<ReadOnlyMemory<byte>?> GetAsync(long number)
    {
        while (_started.Count < RequestsMax && _waiting.TryDequeue(out var next))
        {
            _started[next] = get(next).AsTask();
        }

        // An unlisted block may have been written since the listing.
        return _started.Remove(number, out var started) ? await started : await get(number);
    }

    /// <summary>Waits for the unused requests, and ignores their errors.</summary>
    public async ValueTask DisposeAsync() => _ = (await Task.WhenAny(Task.WhenAll(_started.Values))).Exception;
}
