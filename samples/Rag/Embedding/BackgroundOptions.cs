using Microsoft.Extensions.AI;

namespace MiniMilvus.Rag.Embedding;

/// <summary>Marks a call as indexing. The built-in model occupies every core, so it pauses such a call during a question.</summary>
internal sealed class BackgroundOptions : EmbeddingGenerationOptions
{
    private readonly object _monitor = new();
    private int _questions;

    /// <summary>The longest pause before one batch, so that continuous questions only slow indexing down.</summary>
    public TimeSpan PauseMax { get; init; } = TimeSpan.FromMilliseconds(250);

    /// <summary>Pauses indexing until the result is disposed.</summary>
    public IDisposable Pause()
    {
        Add(1);
        return new Resume(this);
    }

    /// <summary>Blocks the model's thread between two batches.</summary>
    public void WaitWhilePaused()
    {
        lock (_monitor)
        {
            _ = _questions > 0 && Monitor.Wait(_monitor, PauseMax);
        }
    }

    private void Add(int questions)
    {
        lock (_monitor)
        {
            if ((_questions += questions) == 0)
            {
                Monitor.PulseAll(_monitor);
            }
        }
    }

    private sealed class Resume(BackgroundOptions options) : IDisposable
    {
        public void Dispose() => options.Add(-1);
    }
}
