using System.Collections.Immutable;
using System.Numerics.Tensors;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Store;

namespace MiniMilvus.Rag.Answering;

/// <summary>A sentence that may answer a question, with what speaks for it.</summary>
/// <param name="Meaning">How near the sentence's meaning is to the question's, by the model; its passage has a score of its own.</param>
/// <param name="Beside">The same of the nearer one of its neighbours: an answer seldom stands alone.</param>
/// <param name="Wording">The share of the question's words that it has, rare ones counting more; those of its headings count less.</param>
/// <param name="HasValue">It has what the question asks for: a price, a time. Null where the question does not tell.</param>
internal sealed record Candidate(StoredPassage Passage, int Unit, double Meaning, double Beside, double Wording, bool? HasValue)
{
    /// <summary>
    /// One for each of <see cref="Signals"/>. <c>--calibrate</c> finds the figures. Wording counts more here than it says, which changes
    /// nothing there, and keeps rows of a table apart that differ in one word.
    /// </summary>
    private static readonly ImmutableArray<double> Weights = [6.41, 3.77, 1.90, 3.50, 0.43, -1.12, 2.14, 0.80];

    /// <summary>Not fitted: the collections have too few such questions.</summary>
    private const double DefinitionLead = 6;

    /// <summary>Measured of the best candidates alone.</summary>
    public Coverage? Coverage { get; init; }

    /// <summary>It has no word that the question does not have: "New fridge." is no answer to "How much is the new fridge?".</summary>
    public bool IsEcho { get; init; }

    /// <summary>It is the <see cref="Definition"/> that was asked for.</summary>
    public bool Defines { get; init; }

    /// <summary>How likely it answers the question, by the model that reads both together. Of the best candidates alone.</summary>
    public double? Answers { get; init; }

    /// <summary>That model's state behind <see cref="Answers"/>, then the question's vector where it is the sentence model's.</summary>
    public ImmutableArray<float> Reading { get; init; } = [];

    public ImmutableArray<double> Signals =>
        [Meaning, Beside, Passage.Score, Wording, HasValue == true ? 1 : 0, HasValue == false ? 1 : 0, Coverage?.Mean ?? 0, Answers ?? 0];

    /// <summary>A sentence that leads by 1 is 2.7 times as likely the right one.</summary>
    public double Score => TensorPrimitives.Dot<double>(Signals.AsSpan(), Weights.AsSpan()) + (Defines ? DefinitionLead : 0);

    public bool HasAllWords => Wording > 0.95;

    public bool IsTableRow => Passage.Passage.Units[Unit].Kind == TextBlockKind.TableRow;

    public string Text => Passage.Passage.TextOf(Passage.Passage.Units[Unit]);
}
