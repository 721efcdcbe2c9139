using MiniMilvus.Rag.Embedding;
using MiniMilvus.Rag.Library;

namespace MiniMilvus.Rag.Tests.Embedding;

public sealed class BackgroundOptionsTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    [Fact]
    public async Task Indexing_waits_for_the_last_question_but_questions_do_not_wait()
    {
        using var embedder = Embedder.BuiltIn(cores: 2) with { Background = new() { PauseMax = TimeSpan.FromHours(1) } };
        Task indexing;
        using (embedder.Background.Pause())
        {
            using (embedder.Background.Pause())
            {
                indexing = Task.Run(() => IndexAsync(embedder));
                await AskAsync();
            }
            await AskAsync();
            Assert.False(indexing.IsCompleted);
        }
        await indexing.WaitAsync(Timeout);

        Task AskAsync() => Task.Run(() => embedder.EmbedAsync(Enumerable.Repeat("When does it open?", 200), default)).WaitAsync(Timeout);
    }

    [Fact]
    public async Task Indexing_continues_if_questions_never_stop()
    {
        using var embedder = Embedder.BuiltIn(cores: 2);
        using var pause = embedder.Background.Pause();
        Assert.Equal(embedder.Dimension, await Task.Run(() => IndexAsync(embedder)).WaitAsync(Timeout));
    }

    private static async Task<int> IndexAsync(Embedder embedder) =>
        (await new PassageEmbedder(embedder).EmbedAsync([CarryOver.Note("It opens at noon.")], default))[0].Vector.Length;
}
