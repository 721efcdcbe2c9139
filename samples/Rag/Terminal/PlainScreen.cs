using System.Diagnostics;
using System.Globalization;
using MiniMilvus.Rag.Evaluation;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Web;

namespace MiniMilvus.Rag.Terminal;

/// <summary>Plain text for pipes and files: one fact per line, independent of the machine's culture.</summary>
internal sealed class PlainScreen(TextWriter output, TextReader input) : IScreen
{
    private static readonly TimeSpan ProgressInterval = TimeSpan.FromSeconds(5);

    public void Title(string title) => output.WriteLine(title);

    public void Info(string text) => output.WriteLine(text);

    public void Error(string text) => Console.Error.WriteLine($"error: {text}");

    public Task<T> ProgressAsync<T>(Func<IProgress<IndexingProgress>, Task<T>> work) => work(new Lines(output));

    public void Show(Source source)
    {
        output.WriteLine($"Source   {Wording.Of(source)}");
        foreach (var encoding in Wording.Encodings(source))
        {
            output.WriteLine($"Encoding {encoding}");
        }
        foreach (var warning in Wording.Warnings(source))
        {
            output.WriteLine($"Warning  {warning}");
        }
        foreach (var group in source.Skipped)
        {
            output.WriteLine($"Skipped  {Wording.Of(group)}");
        }
    }

    public async Task<Answer> ShowAsync(string question, Func<Action<AnswerUpdate>, Task<Answer>> ask, Action stop)
    {
        output.WriteLine($"Q: {question}");
        var shown = "";
        var answer = await ask(update => Write(update.Written));
        Write(answer.Written ?? "");
        Write("");
        ShowEvidence(answer);
        return answer;

        // Printed text cannot be taken back, so a text that replaces it starts on a new line.
        void Write(string? text)
        {
            if (text is not null && text != shown)
            {
                output.Write(shown.Length > 0 && text.StartsWith(shown, StringComparison.Ordinal)
                    ? text[shown.Length..]
                    : $"{(shown.Length > 0 ? output.NewLine : "")}{(text.Length > 0 ? $"A: {text}" : "")}");
                output.Flush();
                shown = text;
            }
        }
    }

    private void ShowEvidence(Answer answer)
    {
        var label = answer.IsUnsure ? "A (unsure)" : "A";
        if (!answer.IsKnown)
        {
            output.WriteLine($"A: {Wording.Unknown}");
        }
        foreach (var quote in answer.Quotes)
        {
            output.WriteLine($"{label}: {Wording.LabelOf(quote)}\"{quote.Text}\" [{quote.Number}]");
        }
        foreach (var quote in Wording.SourcesOf(answer))
        {
            output.WriteLine($"   [{quote.Number}] {Wording.PlaceOf(quote)}  {quote.Heading}");
        }
        if (answer.Nearest is { } nearest)
        {
            output.WriteLine($"   nearest: {Wording.LabelOf(nearest)}\"{nearest.Text}\"  {Wording.PlaceOf(nearest)}");
        }
        if (Wording.NoticeOf(answer) is { } notice)
        {
            output.WriteLine($"   {notice}");
        }
        output.WriteLine(string.Create(CultureInfo.InvariantCulture, $"   confidence {answer.Confidence:F2}, {Wording.Of(answer.Timing)}"));
    }

    public void Show(NoteReceipt receipt) => output.WriteLine(string.Create(
        CultureInfo.InvariantCulture,
        $"Noted. Acknowledged after {receipt.UntilAcknowledged.TotalMilliseconds:F1} ms; "
        + $"found by another connection {receipt.UntilFound.TotalMilliseconds:F1} ms later."));

    public void Show(EvaluationReport report)
    {
        foreach (var collection in report.Collections)
        {
            output.WriteLine($"{collection.Name} ({collection.Use})");
            foreach (var result in collection.Results)
            {
                output.WriteLine(string.Create(
                    CultureInfo.InvariantCulture,
                    $"  {result.Verdict,-19} rank {result.Rank}  confidence {result.Answer.Confidence:F2}  {result.Question.Ask}"));
            }
            foreach (var (name, value) in Wording.Figures(collection))
            {
                output.WriteLine($"  {name}: {value}");
            }
        }
        output.WriteLine("Total, excluding calibration collections");
        foreach (var (name, value) in Wording.Figures(report.Result))
        {
            output.WriteLine($"  {name}: {value}");
        }
        output.WriteLine(string.Create(
            CultureInfo.InvariantCulture, $"  median answer time: {report.MedianTime.TotalMilliseconds:F0} ms"));
        foreach (var line in report.LargeStore is { } large ? Wording.Of(large) : [])
        {
            output.WriteLine(line);
        }
    }

    public string? Prompt()
    {
        output.Write("> ");
        output.Flush();
        return input.ReadLine();
    }

    private sealed class Lines(TextWriter output) : IProgress<IndexingProgress>
    {
        private long _last = Stopwatch.GetTimestamp();

        public void Report(IndexingProgress value)
        {
            if (value.PassagesTotal > 0
                && (Stopwatch.GetElapsedTime(_last) >= ProgressInterval || value.PassagesDone == value.PassagesTotal))
            {
                _last = Stopwatch.GetTimestamp();
                output.WriteLine(Wording.Of(value));
            }
        }
    }
}
