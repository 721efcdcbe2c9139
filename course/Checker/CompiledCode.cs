using System.Reflection;
using System.Reflection.Emit;
using System.Reflection.Metadata;
using System.Reflection.Metadata.Ecma335;

namespace MiniMilvus.Course.Checking;

/// <summary>Reads which types and members a compiled class refers to.</summary>
internal static class CompiledCode
{
    private const BindingFlags Declared =
        BindingFlags.DeclaredOnly | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Instance | BindingFlags.Static;

    private static readonly Dictionary<short, OpCode> s_codes =
        typeof(OpCodes).GetFields().Select(field => (OpCode)field.GetValue(null)!).ToDictionary(code => code.Value);

    /// <summary>Includes the members of nested types, where the compiler puts lambdas and async methods.</summary>
    public static IEnumerable<MemberInfo> Members(Type type) =>
        type.GetMembers(Declared).SelectMany(member => member is Type nested ? Members(nested) : [member]).Prepend(type);

    public static IEnumerable<MemberInfo> References(Type type) => Members(type).SelectMany(member => member switch
    {
        Type declared => [declared.BaseType ?? typeof(object), .. declared.GetInterfaces()],
        FieldInfo field => [field.FieldType],
        MethodBase method => Operands(method).Concat(method.GetParameters().Select(parameter => parameter.ParameterType)),
        _ => [],
    }).Distinct().SelectMany(WithTypeArguments).Distinct();

    /// <summary>The outermost type around a member, without type arguments.</summary>
    public static Type Owner(MemberInfo member) => member.DeclaringType is { } outer ? Owner(outer)
        : member is Type { IsGenericType: true } generic ? generic.GetGenericTypeDefinition()
        : (Type)member;

    /// <summary>The types that have code in a folder of the course, according to the debug symbols.</summary>
    public static HashSet<Type> DeclaredIn(string folder)
    {
        var module = typeof(CompiledCode).Module;
        var path = Path.ChangeExtension(module.FullyQualifiedName, ".pdb");
        if (!File.Exists(path))
        {
            return [];
        }

        using var provider = MetadataReaderProvider.FromPortablePdbStream(File.OpenRead(path));
        var symbols = provider.GetMetadataReader();
        var names = symbols.Documents
            .ToDictionary(file => file, file => symbols.GetString(symbols.GetDocument(file).Name).Replace('\\', '/'));
        const string Self = "Checker/CompiledCode.cs";
        var prefix = $"{names.Values.First(name => name.EndsWith(Self, StringComparison.Ordinal))[..^Self.Length]}{folder}/";
        return
        [
            .. from method in symbols.MethodDebugInformation
               let file = names.GetValueOrDefault(symbols.GetMethodDebugInformation(method).Document, "")
               where file.StartsWith(prefix, StringComparison.Ordinal)
               select Owner(module.ResolveMethod(MetadataTokens.GetToken(method.ToDefinitionHandle()))!),
        ];
    }

    private static IEnumerable<MemberInfo> WithTypeArguments(MemberInfo member) => member switch
    {
        Type { IsGenericParameter: true } => [],
        Type { HasElementType: true } array => WithTypeArguments(array.GetElementType()!),
        Type type => [type, .. type.GenericTypeArguments.SelectMany(WithTypeArguments)],
        { DeclaringType.IsArray: true } => WithTypeArguments(member.DeclaringType),
        _ => [member, .. ((member as MethodInfo)?.GetGenericArguments() ?? []).Append(member.DeclaringType!).SelectMany(WithTypeArguments)],
    };

    private static IEnumerable<MemberInfo> Operands(MethodBase method)
    {
        var il = method.GetMethodBody()?.GetILAsByteArray() ?? [];
        for (var i = 0; i < il.Length;)
        {
            var code = s_codes[il[i] == 0xFE ? (short)(0xFE00 | il[i + 1]) : il[i]];
            i += code.Size;
            if (code.OperandType is OperandType.InlineMethod or OperandType.InlineField or OperandType.InlineType or OperandType.InlineTok)
            {
                yield return method.Module.ResolveMember(BitConverter.ToInt32(il, i), method.DeclaringType!.GetGenericArguments(),
                    method.IsGenericMethod ? method.GetGenericArguments() : null)!;
            }

            i += code.OperandType switch
            {
                OperandType.InlineNone => 0,
                OperandType.ShortInlineBrTarget or OperandType.ShortInlineI or OperandType.ShortInlineVar => 1,
                OperandType.InlineVar => 2,
                OperandType.InlineI8 or OperandType.InlineR => 8,
                OperandType.InlineSwitch => 4 + (4 * BitConverter.ToInt32(il, i)),
                _ => 4,
            };
        }
    }
}
