using System.CommandLine;
using System.CommandLine.Help;
using MiniMilvus.Host.Cli;

namespace MiniMilvus.Host.Tests;

public sealed class CommandPageTests
{
    private const string Marker = "<!-- Generated from src/Host/Cli. See CONTRIBUTING.md. -->\n";

    /// <summary>An option that this many commands share is described once.</summary>
    private const int CommonFrom = 3;

    [Fact]
    public void Documentation_is_generated_from_the_help()
    {
        var commands = Walk([]).Skip(1).ToList();
        var common = commands.SelectMany(c => c.Symbols.OfType<Option>()).CountBy(Item)
            .Where(item => item.Value >= CommonFrom).Select(item => item.Key).ToList();
        var sections = commands.SelectMany(c => Section(c, common)).Append("## Common options").Append(string.Join('\n', common));
        GeneratedPage.AssertCurrent("docs/commands.md", Marker, $"\n{string.Join("\n\n", sections.Where(s => s.Length > 0))}\n");
    }

    private static IEnumerable<HelpPage> Walk(string[] path)
    {
        var parsed = CommandLine.ParseForHelp(path);
        var command = parsed.CommandResult.Command;
        var options = command.Options.Concat(parsed.RootCommandResult.Command.Options.Where(o => o.Recursive));
        var page = new HelpPage(path, command, [.. command.Arguments, .. options.Where(o => !o.Hidden && o is not HelpOption)]);
        return command.Subcommands.SelectMany(inner => Walk([.. path, inner.Name])).Prepend(page);
    }

    private static IEnumerable<string> Section(HelpPage page, List<string> common)
    {
        var parts = page.Command.Description!.Split("\n\nExample: ");
        yield return $"#{new string('#', page.Path.Length)} {string.Join(' ', page.Path)}";
        yield return parts[0].Replace(" Exit codes:", "\n\nExit codes:", StringComparison.Ordinal) + ".";
        if (page.Command.Subcommands.Count == 0)
        {
            var shared = page.Symbols.Where(s => common.Contains(Item(s))).ToList();
            yield return $"    {parts[1]}";
            yield return string.Join('\n', page.Symbols.Except(shared).Select(Item));
            yield return $"[Common options](#common-options): {string.Join(", ", shared.Select(s => $"`{s.Name}`"))}";
        }
    }

    private static string Item(Symbol symbol) => symbol switch
    {
        Argument => $"- `<{symbol.Name}>`: {symbol.Description}",
        Option { Required: true } => $"- `{symbol.Name}` (required): {symbol.Description}",
        Option { HasDefaultValue: true } option when option.GetDefaultValue() is true =>
            $"- `{symbol.Name}` (default true): {symbol.Description}",
        _ => $"- `{symbol.Name}`: {symbol.Description}",
    };

    private sealed record HelpPage(string[] Path, Command Command, Symbol[] Symbols);
}
