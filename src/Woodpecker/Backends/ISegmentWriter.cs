using MiniMilvus.Woodpecker.Blocks;

namespace MiniMilvus.Woodpecker.Backends;

/// <summary>Appends to the active log segment.</summary>
internal interface ISegmentWriter : IAsyncDisposable
{
    /// <summary>
    /// Completes when the backend requests a rollover to a new segment, for example to replace a lost replica. Null if the backend never
    /// requests one.
    /// </summary>
    Task? RolloverRequested => null;

    /// <summary>Appends blocks in call order. Their buffers must stay unchanged until the call completes.</summary>
    ValueTask WriteAsync(IReadOnlyList<EncodedBlock> blocks, CancellationToken ct);

    /// <summary>Makes all completed writes durable. It must not be called again after a failure.</summary>
    ValueTask FlushAsync(CancellationToken ct);

    /// <summary>Writes the footer durably, for readers without metadata access. The metadata remains authoritative.</summary>
    ValueTask FinishAsync(BlockHeader footer, CancellationToken ct);

    /// <summary>Lets writes wait for space in a full bucket for as long as the log is open.</summary>
    void WaitForSpaceWhile(Func<bool> isOpen)
    {
    }
}
