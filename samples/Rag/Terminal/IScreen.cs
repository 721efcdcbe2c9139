using MiniMilvus.Rag.Evaluation;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Web;

namespace MiniMilvus.Rag.Terminal;

/// <summary>All output. Two of them: one for people at a terminal, one for pipes and files.</summary>
internal interface IScreen
{
    void Title(string title);

    void Info(string text);

    void Error(string text);

    /// <summary>Runs work and shows how far it is, and how long it still takes.</summary>
    Task<T> ProgressAsync<T>(Func<IProgress<IndexingProgress>, Task<T>> work);

    void Show(Source source);

    /// <summary>Shows an answer while it is written, and then with its quotes.</summary>
    /// <param name="ask">Reports each update. The screen calls <paramref name="stop"/> if the user interrupts the answer.</param>
    Task<Answer> ShowAsync(string question, Func<Action<AnswerUpdate>, Task<Answer>> ask, Action stop);

    void Show(NoteReceipt receipt);

    void Show(EvaluationReport report);

    /// <summary>A line from the user, or null at the end of input.</summary>
    string? Prompt();
}
