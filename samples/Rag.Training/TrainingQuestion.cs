using MiniMilvus.Rag.Embedding;

namespace MiniMilvus.Rag.Training;

/// <summary>A question beside the sentence that answers it and others that don't.</summary>
/// <param name="Wrong">Those that come nearest to it, the nearest first.</param>
/// <param name="Swapped">The answer with other things in it: see <see cref="WordSwaps"/>.</param>
internal sealed record TrainingQuestion(ShownSentence Right, IReadOnlyList<ShownSentence> Wrong, IReadOnlyList<ShownSentence> Swapped);

/// <param name="TellsAnswer">It is the answer, or comes with it: a sentence is read together with the one before it.</param>
internal readonly record struct ShownSentence(SentencePair Pair, bool TellsAnswer);
