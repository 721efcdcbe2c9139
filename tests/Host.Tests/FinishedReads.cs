using System.Threading.Channels;
using MiniMilvus.Core.Events;

namespace MiniMilvus.Host.Tests;

/// <summary>Collects the reads that a process reports.</summary>
internal sealed class FinishedReads : IStationSink
{
    private readonly Channel<FinishedRead> _reads = Channel.CreateUnbounded<FinishedRead>();

    public bool IsEnabled => false;

    public void Emit(in StationEvent value)
    {
    }

    public void Finish(in FinishedRead read) => _reads.Writer.TryWrite(read);

    public Task<FinishedRead> NextAsync() => _reads.Reader.ReadAsync().AsTask().WaitAsync(TimeSpan.FromMinutes(2));
}
