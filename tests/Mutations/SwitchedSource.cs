using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Microsoft.CodeAnalysis.Text;

namespace MiniMilvus.Mutations;

/// <summary>A source file in which each patched body becomes <c>if (its mutation is on) { patched } else { original }</c>.</summary>
internal sealed class SwitchedSource(string original)
{
    /// <summary>Names both the cell that a <see cref="TestWorker"/> sets and the variable that its child processes inherit.</summary>
    public const string Switch = "MINIMILVUS_MUTATION";

    private const string SwitchClass = $$"""

        file static class ActiveMutation
        {
            private static readonly string[] s_cell = (string[])global::System.AppContext.GetData("{{Switch}}")
                ?? [global::System.Environment.GetEnvironmentVariable("{{Switch}}")];

            public static bool Is(string name) => s_cell[0] == name;
        }
        """;

    private readonly SyntaxNode _root = SyntaxFactory.ParseCompilationUnit(original);
    private readonly List<(string Name, SyntaxNode Original, SyntaxNode Patched)> _variants = [];

    public void Add(string name, string patched)
    {
        var root = SyntaxFactory.ParseCompilationUnit(patched);
        if (root.ContainsDiagnostics || !Declarations(root).SequenceEqual(Declarations(_root)))
        {
            throw new InvalidDataException("a patch must be valid C#, and may change only bodies and non-constant initializers");
        }

        _variants.AddRange(
            Bodies(_root).Zip(Bodies(root)).Where(p => p.First.ToString() != p.Second.ToString()).Select(p => (name, p.First, p.Second)));
    }

    public string Merge() => SourceText.From(original).WithChanges(_variants.GroupBy(v => v.Original).Select(variants =>
    {
        var body = variants.Key;
        if (body is EqualsValueClauseSyntax initializer)
        {
            var values = variants.Select(v => Label(v.Name, $"{IsOn(v.Name)} ? ({((EqualsValueClauseSyntax)v.Patched).Value}) :"));
            return new TextChange(body.Span, $"= {string.Concat(values)} ({initializer.Value})");
        }

        var branches = variants.Select(v => Label(v.Name, $"if ({IsOn(v.Name)}) {Block(v.Patched)} else"));
        var block = $"{{ {string.Concat(branches)} {Block(body)} }}";
        return new TextChange(
            TextSpan.FromBounds(body.SpanStart, body.Parent!.Span.End),
            body.Parent is BasePropertyDeclarationSyntax ? $"{{ get {block} }}" : block);
    })) + SwitchClass;

    private static string IsOn(string name) => $"ActiveMutation.Is(\"{name}\")";

    /// <summary>Makes compiler errors name the patch.</summary>
    private static string Label(string name, string code) => $"\n#line 1 \"{name}.patch\"\n{code}\n#line default\n";

    private static string Block(SyntaxNode body) => body is ArrowExpressionClauseSyntax { Expression: var value }
        ? $"{{ {(value is ThrowExpressionSyntax || IsVoid(body.Parent!) ? "" : "return")} {value}; }}"
        : body.ToString();

    private static bool IsVoid(SyntaxNode member) => member switch
    {
        MethodDeclarationSyntax method when method.Modifiers.Any(SyntaxKind.AsyncKeyword) => method.ReturnType is not GenericNameSyntax,
        MethodDeclarationSyntax method => method.ReturnType.ToString() == "void",
        AccessorDeclarationSyntax => !member.IsKind(SyntaxKind.GetAccessorDeclaration),
        _ => member is ConstructorDeclarationSyntax,
    };

    private static bool IsBody(SyntaxNode node) => node is BlockSyntax or ArrowExpressionClauseSyntax
        || (node is EqualsValueClauseSyntax && (node.Parent is PropertyDeclarationSyntax
            || (node.Parent?.Parent?.Parent is FieldDeclarationSyntax field && !field.Modifiers.Any(SyntaxKind.ConstKeyword))));

    private static IEnumerable<SyntaxNode> Bodies(SyntaxNode root) => root.DescendantNodes(n => !IsBody(n)).Where(IsBody);

    private static IEnumerable<string> Declarations(SyntaxNode root) =>
        root.DescendantNodesAndTokens(n => !IsBody(n)).Select(n => n.IsToken ? n.ToString() : "");
}
