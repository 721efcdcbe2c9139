using System.Globalization;
using System.Text;
using MiniMilvus.Rag.Evaluation;
using MiniMilvus.Rag.Language;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Web;
using Spectre.Console;
using Spectre.Console.Rendering;

namespace MiniMilvus.Rag.Terminal;

/// <summary>Colors, boxes and a progress bar, for a terminal.</summary>
internal sealed class RichScreen(IAnsiConsole console) : IScreen
{
    private const string EscapeStops = "  [grey50]Esc stops the answer[/]";
    private const int KeyPollMs = 50;

    public void Title(string title)
    {
        console.WriteLine();
        console.Write(new Rule($"[bold aqua]{Markup.Escape(title)}[/]").LeftJustified().RuleStyle("grey37"));
    }

    public void Info(string text) => console.MarkupLine($"[grey62]{Markup.Escape(text)}[/]");

    public void Error(string text) => console.MarkupLine($"[red]error:[/] {Markup.Escape(text)}");

    public async Task<T> ProgressAsync<T>(Func<IProgress<IndexingProgress>, Task<T>> work)
    {
        // Reading KeyAvailable turns off the echo, so a question typed meanwhile appears at the prompt instead of inside the bar.
        _ = !Console.IsInputRedirected && Console.KeyAvailable;
        return await console.Progress().AutoClear(true)
            .Columns(new ProgressBarColumn(), new PercentageColumn(), new TaskDescriptionColumn { Alignment = Justify.Left })
            .StartAsync(context => work(new Bar(context)));
    }

    public void Show(Source source)
    {
        console.MarkupLine($"[grey62]{(source.IsTicked ? "[green]✓[/]" : "·")} {Markup.Escape(Wording.Of(source))}[/]");
        foreach (var encoding in Wording.Encodings(source))
        {
            console.MarkupLine($"    [grey62]{Markup.Escape(encoding)}[/]");
        }
        foreach (var warning in Wording.Warnings(source))
        {
            console.MarkupLine($"    [yellow]warning[/] [grey62]{Markup.Escape(warning)}[/]");
        }
        foreach (var group in source.Skipped)
        {
            console.MarkupLine($"    [{(group.IsFailure ? "yellow" : "grey62")}]skipped[/] [grey62]{Markup.Escape(Wording.Of(group))}[/]");
        }
    }

    public async Task<Answer> ShowAsync(string question, Func<Action<AnswerUpdate>, Task<Answer>> ask, Action stop)
    {
        var answer = await console.Live(Text.Empty).AutoClear(true).Overflow(VerticalOverflow.Crop).Cropping(VerticalOverflowCropping.Top)
            .StartAsync(async live =>
            {
                var isWriting = false;
                var asking = ask(update =>
                {
                    if (update.Answer is null)
                    {
                        isWriting = true;
                        live.UpdateTarget(new Rows(Box(question, new Text(update.Written ?? "…"), Color.Grey50), new Markup(EscapeStops)));
                    }
                });
                // The console has no asynchronous read. Without a language model, keys are left for the next question.
                while (await Task.WhenAny(asking, Task.Delay(KeyPollMs)) != asking)
                {
                    if (isWriting && console.Input.IsKeyAvailable() && console.Input.ReadKey(intercept: true)?.Key == ConsoleKey.Escape)
                    {
                        stop();
                    }
                }
                return await asking;
            });
        Show(question, answer);
        return answer;
    }

    private void Show(string question, Answer answer)
    {
        var body = new StringBuilder();
        if (!answer.IsKnown)
        {
            body.Append("[yellow]").Append(Markup.Escape(Wording.Unknown)).Append("[/]");
        }
        if (answer.IsUnsure)
        {
            body.Append("[grey62]").Append(Markup.Escape(Wording.Unsure)).Append("[/]");
        }
        if (answer.Written is { } written)
        {
            body.Append(body.Length > 0 ? "\n\n" : "").Append(Markup.Escape(written));
        }
        foreach (var quote in answer.Quotes)
        {
            body.Append(body.Length > 0 ? "\n\n" : "")
                .Append(Wording.LabelOf(quote)).Append("[grey50]❝[/] ")
                .Append(string.Join("\n  ", Wording.LinesOf(quote).Select(l => Highlighted(question, l)))).Append(" [grey50]❞[/] ")
                .Append(CultureInfo.InvariantCulture, $"[aqua][[{quote.Number}]][/]");
        }
        console.Write(
            Box(question, new Markup(body.ToString()), answer.IsUnsure ? Color.Grey50 : answer.IsKnown ? Color.Aqua : Color.Yellow));
        foreach (var quote in Wording.SourcesOf(answer))
        {
            var place = Markup.Escape(Wording.PlaceOf(quote));
            console.MarkupLine($"  [aqua][[{quote.Number}]][/] [white]{place}[/]  [grey62]{Markup.Escape(quote.Heading)}[/]");
        }
        if (answer.Nearest is { } nearest)
        {
            var place = Markup.Escape(Wording.PlaceOf(nearest));
            var text = Wording.LabelOf(nearest) + Highlighted(question, nearest.Text);
            console.MarkupLine($"  [grey62]nearest:[/] {text}  [grey62]{place}[/]");
        }
        if (Wording.NoticeOf(answer) is { } notice)
        {
            console.MarkupLine($"  [yellow]{Markup.Escape(notice)}[/]");
        }
        console.MarkupLine(string.Create(
            CultureInfo.InvariantCulture, $"  [grey50]confidence {answer.Confidence:F2} · {Wording.Of(answer.Timing)}[/]"));
    }

    public void Show(NoteReceipt receipt) => console.MarkupLine(string.Create(
        CultureInfo.InvariantCulture,
        $"  [green]noted[/] [grey62]· acknowledged after[/] {receipt.UntilAcknowledged.TotalMilliseconds:F1} ms "
        + $"[grey62]· found by another connection[/] [bold green]{receipt.UntilFound.TotalMilliseconds:F1} ms[/] [grey62]later[/]"));

    public void Show(EvaluationReport report)
    {
        var table = new Table().Border(TableBorder.Rounded).BorderColor(Color.Grey37).AddColumns("collection", "figure", "value");
        foreach (var collection in report.Collections.Append(report.Result))
        {
            var figures = Wording.Figures(collection).ToList();
            table.ShowRowSeparators().AddRow(
                new Text($"{collection.Name} ({collection.Use})"), new Text(string.Join('\n', figures.Select(f => f.Name))),
                new Text(string.Join('\n', figures.Select(f => f.Value))));
        }
        foreach (var result in report.Collections.SelectMany(c => c.Results).Where(r => !r.IsRight))
        {
            console.MarkupLine($"[yellow]{Markup.Escape(result.Verdict),-19}[/] {Markup.Escape(result.Question.Ask)}");
        }
        console.Write(table);
        Info(string.Create(CultureInfo.InvariantCulture, $"Median answer time: {report.MedianTime.TotalMilliseconds:F0} ms"));
        foreach (var line in report.LargeStore is { } large ? Wording.Of(large) : [])
        {
            Info(line);
        }
    }

    public string? Prompt()
    {
        console.Markup("\n[bold aqua]›[/] ");
        return Console.ReadLine();
    }

    private Panel Box(string question, IRenderable content, Color border) => new(content)
    {
        Header = new PanelHeader($" [bold]{Markup.Escape(Shortened(question, Math.Max(20, console.Profile.Width - 12)))}[/] "),
        Border = BoxBorder.Rounded,
        BorderStyle = new Style(border),
        Padding = new Padding(2, 1),
        Expand = true,
    };

    private static string Highlighted(string question, string text)
    {
        var language = LanguageDetector.Detect(text) ?? LanguageDetector.Detect(question) ?? TextLanguage.English;
        var markup = new StringBuilder();
        var at = 0;
        // Chinese tokens overlap: take the longest at each position.
        var words = language.Find(text, language.Terms(question)).OrderBy(w => w.Start).ThenByDescending(w => w.Length);
        foreach (var word in words.Where(w => w.Start >= at))
        {
            markup.Append(Markup.Escape(text[at..word.Start]));
            at = word.Start + word.Length;
            markup.Append("[bold yellow]").Append(Markup.Escape(text[word.Start..at])).Append("[/]");
        }
        return markup.Append(Markup.Escape(text[at..])).ToString();
    }

    private static string Shortened(string text, int max) => text.Length <= max ? text : string.Concat(text.AsSpan(0, max - 1), "…");

    private sealed class Bar(ProgressContext context) : IProgress<IndexingProgress>
    {
        private readonly Dictionary<IndexingFront, ProgressTask> _bars = [];

        public void Report(IndexingProgress value)
        {
            if (value.PassagesTotal == 0)
            {
                return;
            }
            var text = Markup.Escape($"{Wording.Of(value)}  {value.Path}");
            var bar = _bars[value.Front] = _bars.GetValueOrDefault(value.Front) ?? context.AddTask(text);
            (bar.MaxValue, bar.Value, bar.Description) = (value.PassagesTotal, value.PassagesDone, text);
        }
    }
}
