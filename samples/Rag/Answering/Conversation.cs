using System.Collections.Immutable;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Rag.Answering;

/// <param name="Written">The language model's answer, or null.</param>
internal sealed record Turn(string Question, string? Written = null);

/// <summary>
/// The latest turns about one subject. Its client receives it with each answer and returns it with the next question, so the program
/// stores no conversation and cannot confuse those of two clients.
/// </summary>
/// <param name="Evidence">The ids of all passages from which the written answers can derive, also through turns that were dropped.</param>
internal sealed record Conversation(string Subject, ImmutableArray<Turn> Turns, ImmutableArray<string> Evidence)
{
    private const int TurnsMax = 3, EvidenceMax = 200, TextCharsMax = 1_000;

    public void Check()
    {
        if (Subject is not { Length: <= Answerer.QuestionCharsMax } || Turns.IsDefault || Turns.Length > TurnsMax || Evidence.IsDefault
            || Evidence.Length > EvidenceMax + Prompt.PassagesMax || Evidence.Any(id => id is not { Length: <= TextCharsMax })
            || Turns.Any(turn => turn is not { Question.Length: <= TextCharsMax, Written: null or { Length: <= TextCharsMax } }))
        {
            throw MiniMilvusException.Invalid("The conversation is not valid. Send the one of the previous answer, or none.");
        }
    }

    /// <summary>Keeps only the questions if a passage of the evidence was changed, removed or deselected.</summary>
    public async Task<Conversation> WithoutWithdrawnAsync(Func<IReadOnlyCollection<string>, Task<bool>> areServed) =>
        Evidence.Length is > 0 and <= EvidenceMax && await areServed(Evidence)
            ? this
            : new Conversation(Subject, [.. Turns.Select(turn => new Turn(turn.Question))], []);

    public Conversation Add(string question) => this with { Turns = [.. Turns.TakeLast(TurnsMax - 1), new Turn(Shortened(question))] };

    public Conversation Including(IEnumerable<string> passages) => this with { Evidence = [.. Evidence.Union(passages)] };

    public Conversation Answered(string written) =>
        this with { Turns = Turns.SetItem(Turns.Length - 1, Turns[^1] with { Written = Shortened(written) }) };

    private static string Shortened(string text) => WrittenText.Cut(text, TextCharsMax);
}
