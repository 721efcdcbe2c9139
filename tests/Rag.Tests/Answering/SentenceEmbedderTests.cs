using MiniMilvus.Rag.Answering;
using MiniMilvus.Rag.Embedding;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Passages;
using MiniMilvus.Rag.Reading;
using MiniMilvus.Rag.Store;
using MiniMilvus.Rag.Tests.Support;

namespace MiniMilvus.Rag.Tests.Answering;

public sealed class SentenceEmbedderTests
{
    private static readonly byte[] Text = [.. "# Dishwasher\n\nIt is new. Clean it monthly.\n\n# Bicycle\n\nClean it monthly."u8];
    private static readonly IReadOnlyList<Passage> Passages = Chunker.Cut("home.md", DocumentReader.Read("home.md", Text));

    [Fact]
    public async Task The_same_sentence_is_nearer_to_a_question_below_the_heading_that_it_names()
    {
        using var embedder = Embedder.BuiltIn(cores: 2);
        var sentences = Passages.Select(p => new Candidate(new("", "", "", p, 0), p.Units.Length - 1)).ToList();
        var question = await embedder.EmbedAsync("How often do I clean the bicycle?", default);
        var near = (await new SentenceEmbedder(embedder).SimilaritiesAsync(question, sentences, default)).ToList();
        Assert.True(near[1] > near[0] + 0.02, string.Join(", ", near));
    }

    [Fact]
    public async Task Answer_embeds_only_its_best_sentences_and_its_pending_passages_once()
    {
        using var model = new WordsEmbedder();
        var vector = await model.As("one").EmbedAsync("Where is box 99?", default);
        var found = Enumerable.Range(0, 100)
            .Select(i => new StoredPassage($"{i}", "", "", CarryOver.Note($"Box {i} is here."), 0, HasVector: i < 99)).ToList();
        var ranker = new Ranker(model.As("one"), crossEncoder: null);
        for (var i = 0; i < 2; i++)
        {
            var best = (await ranker.RankAsync(Question.Of("Where is box 99?", found, isBuiltIn: false), vector, found, default))[0];
            Assert.Equal(("99", 0.75, 0.75), (best.Passage.Id, best.Signals.Similarity, best.Signals.PassageSimilarity));
            Assert.Equal(2 + Ranker.EmbeddedMax, model.Embedded);
        }
    }
}
