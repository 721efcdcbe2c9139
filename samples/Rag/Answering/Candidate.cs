using MiniMilvus.Rag.Store;

namespace MiniMilvus.Rag.Answering;

/// <summary>A sentence that may answer a question.</summary>
/// <param name="Unit">The sentence's index in its passage.</param>
internal sealed record Candidate(StoredPassage Passage, int Unit, Signals Signals = default, double Score = 0)
{
    /// <summary>The sentence only repeats terms of the question, as "New fridge." does for "How much is the new fridge?".</summary>
    public bool IsEcho { get; init; }

    /// <summary>The cross-encoder has read the sentence.</summary>
    public bool IsReranked { get; init; }

    /// <summary>The first sentence of an answer stands for the question above it.</summary>
    public double QuestionSimilarity => Unit == Passage.Passage.FirstTextUnit() ? Passage.QuestionSimilarity : 0;

    public string Text => Passage.Passage.TextOf(Passage.Passage.Units[Unit]);
}
