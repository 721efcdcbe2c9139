using System.Text.RegularExpressions;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace MiniMilvus.Course.Tests;

/// <summary>Makes every small change of a few kinds to a source file. Some of the results do not compile.</summary>
internal static class Mutator
{
    private static readonly ILookup<string, string> s_swaps = ("< <=,< >,> >=,<= >=,== !=,+ -,* /,&& ||,+= -=,++ --,??= =,true false,"
        + "break continue,Min Max,MinBy MaxBy,Any All,First Last,Take Skip,TakeWhile Where,OrderBy OrderByDescending,WhenAll WhenAny,"
        + "Exception IOException").Split(',').Select(pair => pair.Split(' ')).SelectMany(pair => new[] { pair, [pair[1], pair[0]] })
        .Where(pair => pair[0] != "=").ToLookup(pair => pair[0], pair => pair[1]);

    /// <summary>A name has no line number, so that it survives edits elsewhere in the file.</summary>
    public static IEnumerable<(string Name, string Source)> Mutants(string source) =>
        (from node in CSharpSyntaxTree.ParseText(source).GetRoot().DescendantNodes(node => node is not InterpolatedStringExpressionSyntax)
         from text in Replacements(node)
         let shown = node is LiteralExpressionSyntax or IdentifierNameSyntax ? node.Ancestors().First(a => a.Span != node.Span) : node
         let place = shown == node ? "" : $" in `{Short($"{shown}")}`"
         group source[..node.SpanStart] + text + source[node.Span.End..]
             by $"{MemberOf(node)}: `{Short($"{node}")}` to `{Short(text)}`{place}")
        .SelectMany(same => same.Select((mutant, i) => (i == 0 ? same.Key : $"{same.Key} #{i + 1}", mutant)));

    private static IEnumerable<string> Replacements(SyntaxNode node) => Changes(node).Concat(
        from token in node.ChildTokens()
        where node is ExpressionSyntax or StatementSyntax or RelationalPatternSyntax
        from other in s_swaps[token.Text]
        select $"{node}".Remove(token.SpanStart - node.SpanStart, token.Span.Length).Insert(token.SpanStart - node.SpanStart, other))
        .Concat(IsCondition(node) ? ["true", "false"] : []).Where(text => text != $"{node}").Distinct();

    private static string[] Changes(SyntaxNode node) => node switch
    {
        ExpressionStatementSyntax { Expression: AwaitExpressionSyntax call } => [";", $"_ = {call.Expression};", Swallow(node)],
        ExpressionStatementSyntax or ThrowStatementSyntax or BreakStatementSyntax or ContinueStatementSyntax => [";"],
        ReturnStatementSyntax { Expression: null } => [";"],
        LiteralExpressionSyntax { Token.Value: int number } => [$"{number + 1}", $"{number - 1}"],
        BinaryExpressionSyntax binary when binary.OperatorToken.Text is "&&" or "||" or "??" => [$"{binary.Left}", $"{binary.Right}"],
        PrefixUnaryExpressionSyntax { OperatorToken.Text: "!" or "-" } unary => [$"{unary.Operand}"],
        InvocationExpressionSyntax { Expression: MemberAccessExpressionSyntax call } when Regex.IsMatch(
            $"{call.Name}", "^(Where|Take|Skip|Order|Distinct|Append$|Prepend|Concat|Except|Reverse|ToList)") => [$"{call.Expression}"],
        _ => [],
    };

    private static string Swallow(SyntaxNode statement) => $"try {{ {statement} }} catch (IOException) {{ }}";

    private static bool IsCondition(SyntaxNode node) => node is ExpressionSyntax
        && (node.Parent is IfStatementSyntax or WhileStatementSyntax or CatchFilterClauseSyntax
            || (node.Parent as ConditionalExpressionSyntax)?.Condition == node);

    private static string MemberOf(SyntaxNode node) => string.Join('.', node.Ancestors().Reverse()
        .Select(a => (a as BaseTypeDeclarationSyntax)?.Identifier.Text ?? (a as MethodDeclarationSyntax)?.Identifier.Text)
        .OfType<string>());

    private static string Short(string code) =>
        Regex.Replace(code, @"\s+", " ") is var line && line.Length > 60 ? $"{line[..28]}...{line[^29..]}" : line;
}
